package fullclient

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/fullclient/world"
)

var (
	worlds = flag.Uint64("worlds", 1000, "run so many worlds")
	first  = flag.Uint64("first", 0, "run worlds from this seed on")
)

// The same worlds run natively, where the race detector looks on. The scheduler decides what happens.
func TestWorlds(t *testing.T) {
	for seed := *first; seed < *first+*worlds; seed++ {
		// A goroutine that waits for a mutex stops the time of a bubble for good.
		hang := time.AfterFunc(20*time.Second, func() { panic(fmt.Sprintf("the world of seed %d does not end", seed)) })
		var r *world.Report
		synctest.Test(t, func(*testing.T) { r = world.Run(seed, false) })
		hang.Stop()
		res := judge(world.Decode(r.Encode()))
		require.Equal(t, sim.Pass, res.Verdict, "seed %d violates %s at %v:\n%s", seed, res.Property,
			time.Duration(res.At), strings.Join(res.Evidence, "\n"))
	}
}

func TestStory(t *testing.T) {
	var r *world.Report
	synctest.Test(t, func(*testing.T) { r = world.Run(1, false) })
	var story, trace strings.Builder
	WriteStory(&story, r, false)
	WriteStory(&trace, r, true)
	require.Regexp(t, `(?m)^\d\.\d{6} s: the service grants [abc], token 1$`, story.String())
	require.Regexp(t, `(?m)^\d\.\d{6} s: caller: `, story.String())
	require.NotContains(t, story.String(), "client 0: acquire 1 ")
	require.Regexp(t, `(?m)^\d\.\d{6} s: client 0: received 1: challenge\n    write 1: digest \| leader check$`, trace.String())
	require.NotContains(t, trace.String(), "a-secret")
}

func TestCrashFacts(t *testing.T) {
	require.Equal(t, []string{"panic: a bug", "at ticketing/client/loop.go:17"}, crashFacts(
		"panic: a bug\n\ngoroutine 7 [running]:\nmain.x()\n\tmain.go:1 +0x1\n\tticketing/client/loop.go:17 +0x2\n"))
	require.Equal(t, []string{"fatal error: x"}, crashFacts("fatal error: x"))
}
