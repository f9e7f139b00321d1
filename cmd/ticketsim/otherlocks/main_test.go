package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/model/history"
)

// broken is a lock client whose every acquire succeeds.
type broken int

func (b *broken) acquire(context.Context, string) (token, result string) {
	*b++
	token = strconv.Itoa(os.Getpid()) + "-" + strconv.Itoa(int(*b))
	return token, "granted " + token + " lease 2000"
}

func (*broken) renew(context.Context) string   { return "lease 2000 renewed" }
func (*broken) release(context.Context) string { return "tries 1 released" }

func TestMain(m *testing.M) {
	services["broken"] = service{
		tokens: "unordered",
		server: func(string, string) *exec.Cmd { return exec.Command("sleep", "60") },
		client: func(context.Context, string) locker { return new(broken) },
	}
	if settings := os.Getenv(callerEnv); settings != "" {
		runCaller(settings)
		return
	}
	os.Exit(m.Run())
}

// The real clients produce linearizable histories, and a broken client does not.
func TestServices(t *testing.T) {
	for _, c := range []struct {
		service, server, faults string
		length                  time.Duration
		verdict                 checker.Verdict
	}{
		{"redis", "redis-server", "none", 2 * time.Second, checker.Pass},
		{"etcd", "etcd", "network", 6 * time.Second, checker.Pass}, // it takes some seconds to start
		{"broken", "sleep", "none", time.Second, checker.Violation},
	} {
		t.Run(c.service, func(t *testing.T) {
			t.Parallel()
			skipUnlessInstalled(t, c.server)
			out := filepath.Join(t.TempDir(), "out")
			require.NoError(t, run(t.Context(), c.service, out, c.faults, c.length))
			file, err := os.Open(filepath.Join(out, "history"))
			require.NoError(t, err)
			defer file.Close()
			h, err := history.Read(file)
			require.NoError(t, err)
			v := checker.Check(h)
			require.Equal(t, c.verdict, v.Verdict, v.Evidence)
			require.NotZero(t, v.Ops)
		})
	}
}

func skipUnlessInstalled(t *testing.T, server string) {
	if _, err := exec.LookPath(server); err != nil {
		t.Skip(err)
	}
}
