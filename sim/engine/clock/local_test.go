package clock

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

const day = 24 * 3600 * Second

func TestZeroLocalShowsGlobalTime(t *testing.T) {
	var l Local
	require.Equal(t, 5*Second, l.Local(5*Second))
	require.Equal(t, 5*Second, l.Global(5*Second))
}

func TestLocalDrifts(t *testing.T) {
	fast := NewLocal(Second, 200)
	require.Equal(t, Second, fast.Local(0))
	require.Equal(t, Second+day+200*(day/1_000_000), fast.Local(day))
	slow := NewLocal(0, -maxPPM)
	require.Equal(t, 500*day, slow.Local(1000*day))
}

func TestGlobalInvertsLocal(t *testing.T) {
	g := rand.NewPCG(1, 1)
	for range 100_000 {
		ppm := int64(g.Uint64()%(2*maxPPM+1)) - maxPPM
		l := NewLocal(Time(g.Uint64()%uint64(day))-day/2, ppm)
		now := Time(g.Uint64() >> (8 + g.Uint64()%50))
		if now > maxLocal/4 {
			continue
		}
		l.Jump(now, Time(g.Uint64()%uint64(day))-day/2)
		local := l.Local(now) + 1 + Time(g.Uint64()>>(8+g.Uint64()%55))
		if local > maxLocal/2 {
			continue
		}
		global := l.Global(local)
		if l.Local(global) < local || l.Local(global-1) >= local { // Calls of require would take most of the time.
			t.Fatalf("%+v does not reach %d at exactly %d", l, local, global)
		}
	}
}

func TestGlobalOfPastReadingIsLastJump(t *testing.T) {
	l := NewLocal(0, 0)
	l.Jump(10, -4)
	require.Equal(t, Time(6), l.Local(10))
	require.Equal(t, Time(10), l.Global(6))
	require.Equal(t, Time(10), l.Global(-100))
	require.Equal(t, Time(11), l.Global(7))
}

func TestGlobalOfNeverIsNever(t *testing.T) {
	l := NewLocal(day, -maxPPM)
	require.Equal(t, Never, l.Global(Never))
	require.Equal(t, Never, l.Global(maxLocal+1))
	require.Less(t, l.Global(maxLocal), Never)
}

func TestLocalPanicsOutOfBounds(t *testing.T) {
	require.Panics(t, func() { NewLocal(0, maxPPM+1) })
	require.Panics(t, func() { NewLocal(0, -maxPPM-1) })
	require.Panics(t, func() { NewLocal(maxLocal+1, 0) })
	l := NewLocal(0, 0)
	l.Jump(10, 0)
	require.Panics(t, func() { l.Local(9) })
	require.Panics(t, func() { l.Local(maxLocal + 1) })
}

func TestLocalEncodingDeterminesBehavior(t *testing.T) {
	a, b := NewLocal(7, 123), NewLocal(-day, 123)
	nowA, nowB := 3*Second+17, Time(17) // 3 s is a multiple of 10^6 ns, so the phases are equal
	require.Equal(t, a.AppendState(nowA, nil), b.AppendState(nowB, nil))
	require.NotEqual(t, a.AppendState(nowA, nil), b.AppendState(nowB+1, nil))
	for d := Time(0); d < 20_000; d += 7 {
		require.Equal(t, a.Local(nowA+d)-a.Local(nowA), b.Local(nowB+d)-b.Local(nowB))
	}
}
