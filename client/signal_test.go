package client_test

import (
	"context"
	"net"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// A distantConn takes a millisecond to deliver what the node sends.
type distantConn struct{ net.Conn }

func (c distantConn) Read(into []byte) (int, error) {
	defer time.Sleep(time.Millisecond)
	return c.Conn.Read(into)
}

// locksAfterStop stops a program while the service's grant is on its way to it, and returns the number of locks that
// remain held. The program must acquire "ledger", close its client and return once ctx is done.
func locksAfterStop(t *testing.T, program func(ctx context.Context, c *client.Client)) (locks int) {
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{})
		t.Cleanup(s.Close)
		holder := acquire(t, start(t, s.ClientOptions()), "ledger")

		o := s.ClientOptions()
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := s.Network.Dial(ctx, addr)
			return distantConn{conn}, err
		}
		ctx, stop := context.WithCancel(background)
		time.AfterFunc(time.Second, func() {
			holder.Release(background)
			stop()
		})
		program(ctx, start(t, o))
		locks = s.Status().Locks
	})
	return locks
}

func TestStopAtSignalLeavesNoLock(t *testing.T) {
	// The first use of package signal creates channels and a goroutine, which must not belong to a synctest bubble.
	_, stop := signal.NotifyContext(background, os.Interrupt)
	stop()

	require.Equal(t, 0, locksAfterStop(t, func(ctx context.Context, c *client.Client) {
		runUntilSignal(ctx, c, func(context.Context, uint64) error { return nil })
	}))
	require.Equal(t, 1, locksAfterStop(t, func(ctx context.Context, c *client.Client) {
		c.Do(ctx, "ledger", minute, func(context.Context, *client.Grant) error { return nil })
		c.Close(background)
	}), "the documents say that cancelling can leave the lock held")
}

func TestDocumentsShowTheTestedWayToStop(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		return strings.NewReplacer("//\t", "", "//\n", "\n").Replace(string(text)) // Uncomment the code in doc.go.
	}
	function := regexp.MustCompile(`(?s)func runUntilSignal.*?\n}\n`)
	for _, document := range []string{"README.md", "doc.go"} {
		require.Equal(t, function.FindString(read("example_test.go")), function.FindString(read(document)), document)
	}
}
