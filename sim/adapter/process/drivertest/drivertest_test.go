package drivertest

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

// A stopped records how a test was stopped.
type stopped struct {
	testing.TB
	how string
}

func (s *stopped) Skipf(string, ...any)  { s.how = "skipped" }
func (s *stopped) Fatalf(string, ...any) { s.how = "failed" }

func TestNeed(t *testing.T) {
	defer func(real func() error) { obstacle = real }(obstacle)
	for _, c := range []struct {
		obstacle   error
		need, want string
	}{
		{nil, "1", ""},
		{errors.ErrUnsupported, "", "skipped"},
		{errors.ErrUnsupported, "1", "failed"},
	} {
		obstacle = func() error { return c.obstacle }
		t.Setenv("TICKETING_NEED_DRIVERS", c.need)
		var s stopped
		Need(&s)
		require.Equal(t, c.want, s.how)
	}
}
