package statetest

//lint:file-ignore U1000 The fields of the sample types are used through reflection.

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

type point struct{ x, y, z int }

// flawed has one field for each problem.
type flawed struct {
	good, uncopied, unencoded int
	aliased                   []int
	unreached                 fmt.Stringer

	marked int   `state:"report"`
	stale  int   `state:"derived: good"`
	vague  int   `state:"unexplored"`
	mine   int   `state:"own"`
	buffer point `state:"scratch"`
	part   point `state:"report" only:"y"`
}

func (f *flawed) CopyFrom(src *flawed) {
	old := f.uncopied
	*f = *src
	f.uncopied = old
}

func (f *flawed) AppendState(dst []byte) []byte {
	return fmt.Append(dst, f.good, f.uncopied, f.aliased, f.stale, f.buffer.x, f.part.x)
}

func TestProblems(t *testing.T) {
	state := flawed{good: 1}
	audit := New(&state, new(flawed))
	audit.Sample()
	require.Equal(t, flawed{good: 1}, state)
	require.Equal(t, []string{
		"flawed.aliased[] is shared with the copy",
		"flawed.buffer.x has a stale mark: it is encoded",
		"flawed.mine has a stale mark: it is copied",
		"flawed.part.z never changes the encoding",
		"flawed.uncopied is not copied",
		"flawed.unencoded never changes the encoding",
		"flawed.unreached is not reached by any sample",
		"statetest.flawed.stale has a stale mark: it is copied and encoded",
		`statetest.flawed.vague has the mark "unexplored", which is unknown or lacks details`,
	}, audit.Problems())
}

// table encodes all of a vacant slot, which has x == 0, but omits z from a slot that is in use.
type table struct{ slots []point }

func (t *table) CopyFrom(src *table) { t.slots = append(t.slots[:0], src.slots...) }

func (t *table) AppendState(dst []byte) []byte {
	for _, p := range t.slots {
		if p.x != 0 {
			p.z = 0
		}
		dst = fmt.Append(dst, p)
	}
	return dst
}

func TestVacantSlotsHideNoOmission(t *testing.T) {
	audit := New(&table{slots: []point{{}, {x: 1}}}, new(table))
	audit.Sample()
	require.Equal(t, []string{"table.slots[].z never changes the encoding"}, audit.Problems())
}
