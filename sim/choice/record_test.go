package choice_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/choice"
)

func TestReplaySaysWhereItDiverged(t *testing.T) {
	picks := []choice.Draw{{"post.route", 3, 2}, {"post.loss", 2, 1}}
	for _, c := range []struct {
		name string
		ask  func(r *choice.Replay)
		want string
	}{
		{"other name", func(r *choice.Replay) { r.Choose(labelRoute, 2) },
			"choice: pick 1: the run asks post.route of 2, and the record has post.loss of 2"},
		{"other number", func(r *choice.Replay) { r.Choose(labelLoss, 3) },
			"choice: pick 1: the run asks post.loss of 3, and the record has post.loss of 2"},
		{"exhausted", func(r *choice.Replay) { r.Choose(labelLoss, 2); r.Choose(labelLoss, 2) },
			"choice: pick 2: the run asks post.loss of 2, and the record ends"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var r choice.Replay
			r.Reset(picks)
			require.Equal(t, 2, r.Choose(labelRoute, 3))
			require.Nil(t, r.Divergence())
			c.ask(&r)
			require.EqualError(t, r.Divergence(), c.want)
			first := *r.Divergence()
			r.Choose(labelLoss, 2)
			require.Equal(t, first, *r.Divergence(), "the first divergence is kept")
		})
	}
}

// A question that the record does not know changes nothing.
func TestReplayOfAWorldThatAsksMore(t *testing.T) {
	var r choice.Replay
	r.Reset([]choice.Draw{{"post.route", 3, 2}})
	require.Zero(t, r.Choose(labelLoss, 2))
	require.Equal(t, 2, r.Choose(labelRoute, 3))
	require.Zero(t, r.Choose(labelLoss, 2))
	require.Nil(t, r.Divergence())
	require.Zero(t, r.Left())
}

func TestReplayCountsWhatIsLeft(t *testing.T) {
	var r choice.Replay
	r.Reset([]choice.Draw{{"post.route", 3, 2}, {"post.loss", 2, 1}})
	r.Choose(labelRoute, 3)
	require.Equal(t, 1, r.Left())
}

func TestReplayAnswersTheScenarioByName(t *testing.T) {
	ask := func(r *choice.Replay, name string, n int) int {
		return r.Choose(choice.Label{Stream: choice.Scenario, Name: name}, n)
	}
	picks := []choice.Draw{{"scenario.sea", 4, 3}, {"scenario.wind", 2, 1}, {"post.route", 3, 2}}
	var r choice.Replay
	r.Reset(picks)
	require.Equal(t, 1, ask(&r, "scenario.wind", 2))
	require.Zero(t, ask(&r, "scenario.fog", 5), "a question that is new is calm")
	require.Equal(t, 3, ask(&r, "scenario.sea", 4))
	require.Equal(t, 1, r.Left())
	require.Equal(t, 2, r.Choose(labelRoute, 3))
	require.Zero(t, r.Left())
	require.Nil(t, r.Divergence())

	r.Reset(picks)
	ask(&r, "scenario.wind", 2)
	r.Choose(labelRoute, 3)
	require.Equal(t, 1, r.Left(), "the sea was rough, and the run did not ask")
	require.Equal(t, 2, ask(&r, "scenario.sea", 3), "another number of answers is another question")
	require.ErrorContains(t, r.Divergence(), "scenario.sea")
}

// TestReplayFollows: after the first divergence a record is followed by the names of its questions.
func TestReplayFollows(t *testing.T) {
	var r choice.Replay
	r.Reset([]choice.Draw{{"post.route", 3, 2}, {"post.loss", 2, 1}, {"post.route", 3, 1}, {"post.route", 9, 8}})
	require.Equal(t, 1, r.Choose(labelLoss, 2), "the route is skipped, for the run does not ask for it")
	require.Zero(t, r.Choose(labelLoss, 2), "a question that is new is calm, and skips nothing")
	require.Equal(t, 1, r.Choose(labelRoute, 3))
	require.Equal(t, 4, r.Choose(labelRoute, 5), "the last answer in range")
	require.Zero(t, r.Choose(labelRoute, 3))
	require.EqualError(t, r.Divergence(),
		"choice: pick 0: the run asks post.loss of 2, and the record has post.route of 3")

	far := make([]choice.Draw, 30)
	for i := range far {
		far[i] = choice.Draw{"post.loss", 2, 1}
	}
	r.Reset(append(far, choice.Draw{"post.route", 3, 2}))
	require.Nil(t, r.Divergence())
	require.Zero(t, r.Choose(labelRoute, 3), "what is far away belongs to something else")
	require.Equal(t, 1, r.Choose(labelLoss, 2))
}

func TestOdometerVisitsAll(t *testing.T) {
	var o choice.Odometer
	var got []string
	for range 2 { // it can be used again
		got = nil
		for o.Next() {
			a := o.Choose(labelRoute, 2)
			if a == 0 {
				o.Choose(labelRoute, 3)
			}
			got = append(got, string(choice.AppendText(nil, o.Draws())))
		}
	}
	require.Equal(t, []string{
		"post.route 0/2\npost.route 0/3\n", "post.route 0/2\npost.route 1/3\n", "post.route 0/2\npost.route 2/3\n",
		"post.route 1/2\n",
	}, got)
}

func TestOdometerRefusesFickleCode(t *testing.T) {
	var o choice.Odometer
	o.Next()
	o.Choose(labelRoute, 2)
	o.Next()
	require.PanicsWithValue(t, "choice: question 0 was post.route of 2, and is post.loss of 2 after the same answers",
		func() { o.Choose(labelLoss, 2) })
	require.Panics(t, func() {
		var endless choice.Odometer
		endless.Next()
		for {
			endless.Choose(labelLoss, 2)
		}
	})
}

func TestTextRoundTrip(t *testing.T) {
	var s choice.Seeded
	s.Reset(5)
	r := choice.Recorder{Source: &s}
	for range 3000 {
		r.Choose(labelRoute, 2+s.Choose(choice.Label{}, 2))
		r.Choose(labelLoss, 2)
		if s.Choose(choice.Label{}, 4) == 0 {
			r.Choose(choice.Label{Name: strings.Repeat("n", 64)}, 999_999_999)
		}
	}
	text := choice.AppendText(nil, r.Draws)
	picks, err := choice.ParseText(text)
	require.NoError(t, err)
	require.Equal(t, r.Draws, picks)
}

func TestTextSkipsComments(t *testing.T) {
	picks, err := choice.ParseText([]byte("# the letter is lost\n\npost.route 2/3\npost.loss 1/2 x3"))
	require.NoError(t, err)
	loss := choice.Draw{Name: "post.loss", N: 2, Value: 1}
	require.Equal(t, []choice.Draw{{"post.route", 3, 2}, loss, loss, loss}, picks)
	require.Equal(t, "post.route 2/3\npost.loss 1/2 x3\n", string(choice.AppendText(nil, picks)))
}

func TestTextErrorsNameTheLine(t *testing.T) {
	for _, line := range []string{"b", "b 0", "b 0/2 ", "b  0/2", "b 00/2", "b -1/2", "b 0/2 x", "b 0/2 x0", "b 0/2 2",
		"b 0/9999999999", "b 0/2\r", "b 2/2", "b 0/1", " 0/2", "B 0/2", strings.Repeat("b", 65) + " 0/2",
		"b 0/2 x1048577"} {
		_, err := choice.ParseText([]byte("#\n\n" + line + "\n"))
		require.ErrorContains(t, err, "choice: line 3: ", line)
	}
}

func FuzzText(f *testing.F) {
	f.Add([]byte("post.route 2/3\npost.loss 1/2 x3\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if len(text) > 1000 {
			return
		}
		picks, err := choice.ParseText(text)
		if err != nil || len(picks) > 10_000 {
			return
		}
		again, err := choice.ParseText(choice.AppendText(nil, picks))
		require.NoError(t, err)
		require.Equal(t, picks, again)
	})
}
