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
	"ticketing/model"
)

// everybody is a lock client that grants each lock to everybody.
type everybody int

func (e *everybody) acquire(context.Context, string) (token, result string) {
	*e++
	token = strconv.Itoa(os.Getpid()) + "-" + strconv.Itoa(int(*e))
	return token, "granted " + token + " lease 2000"
}

func (*everybody) renew(context.Context) string   { return "lease 2000 renewed" }
func (*everybody) release(context.Context) string { return "tries 1 released" }

func TestMain(m *testing.M) {
	services["everybody"] = service{"unordered",
		func(string, string) *exec.Cmd { return exec.Command("sleep", "60") },
		func(context.Context, string) locks { return new(everybody) }}
	if settings := os.Getenv(callerVariable); settings != "" {
		runCaller(settings)
		return
	}
	os.Exit(m.Run())
}

// Each client gets locks, and a client that grants locks to everybody is convicted.
func TestServices(t *testing.T) {
	for _, c := range []struct {
		service, server, faults string
		length                  time.Duration
		verdict                 checker.Verdict
	}{
		{"redis", "redis-server", "none", 2 * time.Second, checker.Pass},
		{"etcd", "etcd", "network", 6 * time.Second, checker.Pass}, // it takes some seconds to start
		{"everybody", "sleep", "none", time.Second, checker.Violation},
	} {
		t.Run(c.service, func(t *testing.T) {
			t.Parallel()
			needs(t, c.server)
			out := filepath.Join(t.TempDir(), "out")
			require.NoError(t, run(t.Context(), c.service, out, c.faults, c.length))
			history, err := os.Open(filepath.Join(out, "history"))
			require.NoError(t, err)
			defer history.Close()
			h, err := model.Read(history)
			require.NoError(t, err)
			v := checker.NewJudge().Check(h)
			require.Equal(t, c.verdict, v.Verdict, v.Facts)
			require.NotZero(t, v.Ops)
		})
	}
}

func needs(t *testing.T, server string) {
	if _, err := exec.LookPath(server); err != nil {
		t.Skip(err)
	}
}
