package report

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The maintainer of another client has no ./cmd/ticketsim.
func TestCommandInAnotherModule(t *testing.T) {
	require.Equal(t, "go run ticketing/cmd/ticketsim run 1 --client ./mine", Command("run", "1", "--client", "./mine"))
	require.Equal(t, "go run ./cmd/ticketsim run 1 --client full", Command("run", "1", "--client", "full"))
}
