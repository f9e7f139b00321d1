package choice_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/engine/choice"
)

func TestReplaySaysWhereItDiverged(t *testing.T) {
	draws := []choice.Draw{{Name: "post.route", N: 3, Value: 2}, {Name: "post.loss", N: 2, Value: 1}}
	for _, c := range []struct {
		name string
		draw func(r *choice.Replay)
		want string
	}{
		{"other name", func(r *choice.Replay) { r.Choose(labelRoute, 2) },
			"choice: draw 1: the run draws post.route of 2, but the recording has post.loss of 2"},
		{"other number", func(r *choice.Replay) { r.Choose(labelLoss, 3) },
			"choice: draw 1: the run draws post.loss of 3, but the recording has post.loss of 2"},
		{"exhausted", func(r *choice.Replay) { r.Choose(labelLoss, 2); r.Choose(labelLoss, 2) },
			"choice: draw 2: the run draws post.loss of 2, but the recording ends"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var r choice.Replay
			r.Reset(draws)
			require.Equal(t, 2, r.Choose(labelRoute, 3))
			require.Nil(t, r.Divergence())
			c.draw(&r)
			require.EqualError(t, r.Divergence(), c.want)
			first := *r.Divergence()
			r.Choose(labelLoss, 2)
			require.Equal(t, first, *r.Divergence(), "the first divergence is kept")
		})
	}
}

// A label that is absent from the recording gets 0 and is not a divergence.
func TestReplayIgnoresNewLabels(t *testing.T) {
	var r choice.Replay
	r.Reset([]choice.Draw{{Name: "post.route", N: 3, Value: 2}})
	require.Zero(t, r.Choose(labelLoss, 2))
	require.Equal(t, 2, r.Choose(labelRoute, 3))
	require.Nil(t, r.Divergence())
	require.Zero(t, r.Left())

	require.Zero(t, r.Choose(labelLoss, 2))
	require.NotNil(t, r.Divergence(), "any draw after the end is one")
}

func TestReplayCountsUnusedDraws(t *testing.T) {
	var r choice.Replay
	r.Reset([]choice.Draw{{Name: "post.route", N: 3, Value: 2}, {Name: "post.loss", N: 2, Value: 1}})
	r.Choose(labelRoute, 3)
	require.Equal(t, 1, r.Left())
}

func TestReplayMatchesScenarioDrawsByName(t *testing.T) {
	draw := func(r *choice.Replay, name string, n int) int {
		return r.Choose(choice.Label{Stream: choice.Scenario, Name: name}, n)
	}
	draws := []choice.Draw{
		{Name: "scenario.sea", N: 4, Value: 3},
		{Name: "scenario.wind", N: 2, Value: 1},
		{Name: "post.route", N: 3, Value: 2},
	}
	var r choice.Replay
	r.Reset(draws)
	require.Equal(t, 1, draw(&r, "scenario.wind", 2))
	require.Zero(t, draw(&r, "scenario.fog", 5), "a new label gets 0")
	require.Equal(t, 3, draw(&r, "scenario.sea", 4))
	require.Equal(t, 1, r.Left())
	require.Equal(t, 2, r.Choose(labelRoute, 3))
	require.Zero(t, r.Left())
	require.Nil(t, r.Divergence())

	r.Reset(draws)
	draw(&r, "scenario.wind", 2)
	r.Choose(labelRoute, 3)
	require.Equal(t, 1, r.Left(), "scenario.sea is nonzero and was not consumed")
	require.Equal(t, 2, draw(&r, "scenario.sea", 3), "the value is clamped to the new range")
	require.ErrorContains(t, r.Divergence(), "scenario.sea")
}

// After the first divergence, draws are matched by name.
func TestReplayResynchronizes(t *testing.T) {
	var r choice.Replay
	r.Reset([]choice.Draw{
		{Name: "post.route", N: 3, Value: 2},
		{Name: "post.loss", N: 2, Value: 1},
		{Name: "post.route", N: 3, Value: 1},
		{Name: "post.route", N: 9, Value: 8},
	})
	require.Equal(t, 1, r.Choose(labelLoss, 2), "the unused route draw is skipped")
	require.Zero(t, r.Choose(labelLoss, 2), "an unmatched draw gets 0 and skips nothing")
	require.Equal(t, 1, r.Choose(labelRoute, 3))
	require.Equal(t, 4, r.Choose(labelRoute, 5), "the value is clamped")
	require.Zero(t, r.Choose(labelRoute, 3))
	require.EqualError(t, r.Divergence(),
		"choice: draw 0: the run draws post.loss of 2, but the recording has post.route of 3")

	far := make([]choice.Draw, 30)
	for i := range far {
		far[i] = choice.Draw{Name: "post.loss", N: 2, Value: 1}
	}
	r.Reset(append(far, choice.Draw{Name: "post.route", N: 3, Value: 2}))
	require.Nil(t, r.Divergence())
	require.Zero(t, r.Choose(labelRoute, 3), "the match is beyond the lookahead")
	require.Equal(t, 1, r.Choose(labelLoss, 2))
}

func TestOdometerVisitsAll(t *testing.T) {
	var o choice.Odometer
	var got []string
	for range 2 { // an exhausted Odometer starts over
		got = nil
		for o.Next() {
			a := o.Choose(labelRoute, 2)
			if a == 0 {
				o.Choose(labelRoute, 3)
			}
			got = append(got, fmt.Sprint(o.Draws()))
		}
	}
	require.Equal(t, []string{
		"[post.route 0/2 post.route 0/3]", "[post.route 0/2 post.route 1/3]", "[post.route 0/2 post.route 2/3]",
		"[post.route 1/2]",
	}, got)
}

func TestOdometerRejectsNondeterminism(t *testing.T) {
	var o choice.Odometer
	o.Next()
	o.Choose(labelRoute, 2)
	o.Next()
	require.PanicsWithValue(t, "choice: nondeterministic run: draw 0 was post.route of 2 and is now post.loss of 2",
		func() { o.Choose(labelLoss, 2) })
	require.Panics(t, func() {
		var unbounded choice.Odometer
		unbounded.Next()
		for {
			unbounded.Choose(labelLoss, 2)
		}
	})
}

func parseText(text []byte) ([]choice.Draw, error) {
	var p choice.Parser
	for line := range strings.Lines(string(text)) {
		if err := p.Add(strings.TrimSuffix(line, "\n")); err != nil {
			return nil, err
		}
	}
	return p.Draws, nil
}

func TestTextRoundTrip(t *testing.T) {
	var s choice.Seeded
	s.Reset(5)
	r := choice.Recorder{Source: &s}
	for range 3000 {
		r.Choose(labelRoute, 2+s.Choose(labelRoute, 2))
		r.Choose(labelLoss, 2)
		if s.Choose(labelRoute, 4) == 0 {
			r.Choose(choice.Label{Stream: choice.Network, Name: strings.Repeat("n", 64)}, 999_999_999)
		}
	}
	r.Draws = append(r.Draws, choice.Draw{Name: "last", N: 2, Value: 1})
	text := choice.AppendText(nil, r.Draws)
	draws, err := parseText(text)
	require.NoError(t, err)
	require.Equal(t, r.Draws, draws)
}

func TestTextLeavesOutZeros(t *testing.T) {
	draws, err := parseText([]byte("scenario.a 0/2\nscenario.b 1/2\nscenario.c 0/2\n" +
		"post.route 0/3\npost.loss 1/2\npost.route 0/3 x2\npost.loss 0/2\n"))
	require.NoError(t, err)
	text := choice.AppendText(nil, draws)
	require.Equal(t, "scenario.b 1/2\npost.route 0/3\npost.loss 1/2\nzeros 3\n", string(text))

	short, err := parseText(text)
	require.NoError(t, err)
	var r choice.Replay
	r.Reset(short)
	for i, d := range draws {
		label := choice.Label{Stream: choice.Network, Name: d.Name}
		if i < choice.ScenarioDraws(draws) {
			label.Stream = choice.Scenario
		}
		require.Equal(t, d.Value, r.Choose(label, d.N))
	}
	require.Nil(t, r.Divergence())
	require.Zero(t, r.Left())

	r.Choose(labelLoss, 2)
	require.Equal(t, len(draws), r.Divergence().Made, "the count says where the recording ends")

	_, err = parseText([]byte("zeros 3\npost.loss 1/2\n"))
	require.EqualError(t, err, "nothing may follow the final zeros")
}

func TestTextCountsRepetitions(t *testing.T) {
	draws, err := parseText([]byte("post.route 2/3\npost.loss 1/2 x3"))
	require.NoError(t, err)
	loss := choice.Draw{Name: "post.loss", N: 2, Value: 1}
	require.Equal(t, []choice.Draw{{Name: "post.route", N: 3, Value: 2}, loss, loss, loss}, draws)
	require.Equal(t, "post.route 2/3\npost.loss 1/2 x3\n", string(choice.AppendText(nil, draws)))
}

func TestTextErrors(t *testing.T) {
	for _, line := range []string{"b", "b 0", "b 0/2 ", "b  0/2", "b 00/2", "b -1/2", "b 0/2 x", "b 0/2 x0", "b 0/2 2",
		"b 0/9999999999", "b 0/2\r", "b 2/2", "b 0/1", " 0/2", "B 0/2", strings.Repeat("b", 65) + " 0/2",
		"b 0/2 x1048577", "zeros 0", "zeros 1048577"} {
		require.Error(t, new(choice.Parser).Add(line), line)
	}
}

func FuzzText(f *testing.F) {
	f.Add([]byte("post.route 2/3\npost.loss 1/2 x3\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if len(text) > 1000 {
			return
		}
		draws, err := parseText(text)
		if err != nil || len(draws) > 10_000 {
			return
		}
		text = choice.AppendText(nil, draws)
		again, err := parseText(text)
		require.NoError(t, err)
		require.Equal(t, text, choice.AppendText(nil, again))
	})
}
