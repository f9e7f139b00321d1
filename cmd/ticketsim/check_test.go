package main

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/sim/tool/exit"
)

func TestCheckFiles(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.html")
	for _, c := range []struct {
		args   string
		status exit.Status
		want   string
	}{
		{"line-number.txt", exit.Usage, "line 103: "},
		{"many-releases-22.txt", exit.Passed, "22 operations"},
		{"many-releases-36.txt", exit.Passed, "36 operations"},
		{"maximum-drift.txt", exit.Violation, "token-order"},
		{"tainted.txt", exit.Unknown, "every token is tainted"},
		{"timeout.txt", exit.Passed, "pass"},
		{"timeout.txt --check-timeouts", exit.Violation, "timed-out-while-free"},
	} {
		t.Run(c.args, func(t *testing.T) {
			args := strings.Fields("testdata/histories/" + c.args)
			text, err := os.ReadFile(args[0])
			require.NoError(t, err)

			for _, name := range []string{args[0], "-"} {
				var output bytes.Buffer
				tool := testTool(&output, &output)
				tool.stdin = bytes.NewBuffer(text)
				s := tool.run(append([]string{"check", name, "--html", page}, args[1:]...))
				require.Equal(t, c.status, s, output.String())
				require.Contains(t, output.String(), c.want)
			}
		})
	}
}

// readCheckDraw requires that a file is refused, or gets a verdict and a page.
func readCheckDraw(t *testing.T, text []byte, flags uint8) {
	h, err := history.Read(bytes.NewReader(text))
	if err != nil {
		return
	}
	h.Header.CheckTimeouts = h.Header.CheckTimeouts || flags&1 != 0

	chk := checker.New()
	chk.Budget = 1 << (15 - flags>>4)
	v := checkHistory(chk, h)
	require.NotEqual(t, checker.InternalError, v.Verdict, "%v, flags %#x\n%s", v.Evidence, flags, text)
	if v.Verdict != checker.Invalid {
		require.NoError(t, chk.Visualize(io.Discard, h, v))
	}
}

func FuzzCheckFile(f *testing.F) {
	for _, dir := range []string{"testdata/histories", "../../model/history/testdata"} {
		names, err := filepath.Glob(dir + "/*.*")
		require.NoError(f, err)
		for _, name := range names {
			text, err := os.ReadFile(name)
			require.NoError(f, err)
			f.Add(text, uint8(0))
			f.Add(text, uint8(1))
		}
	}
	f.Fuzz(readCheckDraw)
}

// FuzzCheckOperations writes well-formed files, which mutations of text rarely produce.
func FuzzCheckOperations(f *testing.F) {
	for seed := range uint64(20) {
		f.Add(seed, uint8(seed))
	}
	f.Fuzz(func(t *testing.T, seed uint64, flags uint8) {
		var text bytes.Buffer
		require.NoError(t, history.WriteText(&text, arbitraryHistory(rand.New(rand.NewPCG(seed, uint64(flags))))))
		readCheckDraw(t, text.Bytes(), flags)
	})
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// arbitraryHistory returns a short history whose outcomes follow no model.
func arbitraryHistory(r *rand.Rand) *model.History {
	h := &model.History{
		Header: model.Header{
			DriftPPM:     oneOf[uint32](r, 0, 200, history.DriftPPMMax),
			LaneRecorded: oneOf(r, false, true),
		},
		Keys: []string{"a", "b"},
	}
	if r.IntN(8) == 0 {
		h.Taints = []model.Taint{{Token: r.Uint64N(6)}}
	}

	var now model.Stamp
	var calls [3]model.Stamp
	for range 4 + r.IntN(20) {
		now = model.Stamp{Seq: now.Seq + 1, At: now.At + oneOf[int64](r, 0, 1, 1e6)}
		client := r.Int32N(3)
		if calls[client].Seq == 0 {
			calls[client] = now
			continue
		}
		op := model.Op{Kind: model.Acquire, Client: client, Key: oneOf[int32](r, 0, 0, 0, 1), Call: calls[client]}
		op.Return = now
		op.Outcome = oneOf(r, model.Granted, model.Granted, model.Indeterminate)
		op.Token = 1 + r.Uint64N(5)
		op.Lease = oneOf[uint32](r, 1, 3, history.MillisMax)
		calls[client] = model.Stamp{}

		earlier := oneOf(r, append(h.Ops, op)...)
		if r.IntN(4) == 0 {
			op.Outcome = oneOf(r, model.TimedOut, model.TimedOut, model.Busy, model.Indeterminate)
			op.Token, op.Lease = 0, 0
		} else if earlier.Token != 0 && earlier.Return.Before(op.Call) {
			op.Key, op.Token = earlier.Key, earlier.Token
			op.Kind, op.Outcome = model.Release, oneOf(r, model.Released, model.NotFound, model.Indeterminate)
			op.Lease = 0
			op.Attempts = oneOf[uint8](r, 1, 2)
			op.Lane = r.IntN(4) == 0
		}
		h.Ops = append(h.Ops, op)
	}
	return h
}
