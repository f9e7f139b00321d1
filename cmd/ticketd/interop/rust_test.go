package interop

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	crate     = flag.String("crate", "", "directory of the vendor's Rust crate")
	crateWire = flag.String("wire", "0.3", "wire format of that crate")
)

// TestRust runs the crate's integration tests, unmodified.
func TestRust(t *testing.T) {
	if *crate == "" {
		t.Skip("run .ci/interop rust")
	}
	ticketd := build(t, "..")
	t.Setenv("TICKETING_IDENTITY_FINGERPRINT", strings.Repeat("2a", 32))

	const threeNodes = "--listen=127.0.0.1:5225,127.0.0.1:5226,127.0.0.1:5227"
	for name, flags := range map[string][]string{
		"example_simple": nil,
		"bank":           nil,
		"bench":          nil,
		"cluster":        {threeNodes},
		"cluster_chaos":  {threeNodes, "--rotate-leader=700ms"},
		"cluster_soak":   {threeNodes, "--rotate-leader=700ms"},
	} {
		t.Run(name, func(t *testing.T) {
			secret := ""
			switch {
			case *crateWire == "0.3" && name == "cluster_chaos":
				t.Skip("in 0.3 this test builds the vendor's own server, so it would not test ours")
			case *crateWire == "0.4" && flags != nil:
				secret = "the-secret-of-a-cluster"
			}
			serve(t, ticketd, secret, append(flags, "--wire", *crateWire)...)
			cmd := exec.Command("cargo", "test", "--quiet", "--locked", "--release", "--features", "tracing",
				"--test", "nc_"+name+"_test", "--", "--include-ignored", "--nocapture")
			// This diagnostic of 0.4.0 shares global counters with the benchmark, so one process cannot run both.
			cmd.Args = append(cmd.Args, "--skip", "burst_40k_tasks")
			cmd.Dir = *crate
			cmd.Env = append(os.Environ(), "soak_secs=4", "TICKETING_CHAOS_SECS=4", "TICKETING_CLIENT_TOKEN="+secret)
			out, err := cmd.CombinedOutput()
			t.Logf("%s", out)
			require.NoError(t, err)
			require.Regexp(t, `ok\. [1-9]\d* passed`, string(out))
		})
	}
}

// BenchmarkPairs runs the same workload with our client and the vendor's, taking turns on one ticketd. Each client is a
// process of its own, whose user and system time is reported.
func BenchmarkPairs(b *testing.B) {
	if *crate == "" {
		b.Skip("run .ci/interop bench")
	}
	const callers, keys, pairs = 64, 32, 40_000
	addr := freeAddrs(b, 1)
	serve(b, build(b, ".."), "", "--listen", addr)
	clients := []*struct {
		name, program string
		elapsed, cpu  time.Duration
	}{
		{name: "go", program: build(b, "./testdata/pairs.go")},
		{name: "rust", program: filepath.Join(*crate, "target/release/examples/pairs")},
	}

	for b.Loop() {
		for _, c := range clients {
			cmd := exec.Command(c.program, addr, fmt.Sprint(callers), fmt.Sprint(keys), fmt.Sprint(pairs/callers))
			cmd.Stderr = os.Stderr
			out, err := cmd.Output()
			require.NoError(b, err)

			var elapsed time.Duration
			_, err = fmt.Sscan(string(out), &elapsed)
			require.NoError(b, err)
			c.elapsed += elapsed
			c.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		}
	}

	total := float64(b.N * pairs)
	b.ReportMetric(0, "ns/op")
	for _, c := range clients {
		b.ReportMetric(total/c.elapsed.Seconds(), c.name+"-pairs/s")
		b.ReportMetric(float64(c.cpu.Microseconds())/total, c.name+"-cpu-µs/pair")
	}
}
