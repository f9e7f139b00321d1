package reference_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/rule"
	"ticketing/sim/internal/reference"
)

func newModel(t *testing.T, o demux.Options) *reference.Core {
	t.Helper()
	model, err := reference.New(o)
	require.NoError(t, err)
	return model
}

// faulty is a client that behaves as the reference model does, except in step number at.
type faulty struct {
	*reference.Core
	step, at int
	effects  func([]demux.Effect) []demux.Effect
	deadline func(demux.Time) demux.Time
}

func (f *faulty) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := f.Core.Step(now, in)
	if f.step++; f.step == f.at && f.effects != nil {
		return f.effects(effects)
	}
	return effects
}

func (f *faulty) Deadline() demux.Time {
	if f.step == f.at && f.deadline != nil {
		return f.deadline(f.Core.Deadline())
	}
	return f.Core.Deadline()
}

// inputs are two acquires, of which one waits for the end of the probation, then a notice and Close.
var inputs = []demux.Input{
	{Kind: demux.InputAcquire, Op: 1, Key: "k", Wait: 1000, Lease: 1000},
	{Kind: demux.InputAcquire, Op: 2, Key: "k", Wait: 1000, Lease: 1000},
	{Kind: demux.InputOpened, Gen: 1},
	{Kind: demux.InputWrote, Gen: 1, N: 1 << 20},
	{Kind: demux.InputReceived, Gen: 1, Data: []byte("L b:1\n")},
	{Kind: demux.InputClose, Op: 3},
}

func TestLockstepFindsDivergence(t *testing.T) {
	nothing := func([]demux.Effect) []demux.Effect { return nil }
	for name, c := range map[string]struct {
		client faulty
		rule   string // empty if there is no divergence
	}{
		"none":           {faulty{}, ""},
		"no dial":        {faulty{at: 1, effects: nothing}, "pacing"},
		"no write":       {faulty{at: 3, effects: nothing}, "order"},
		"no close":       {faulty{at: 6, effects: nothing}, "shut-down"},
		"notice closes":  {faulty{at: 5, effects: withExtra(demux.Effect{Kind: demux.EffectClose, Gen: 1})}, "notice"},
		"settled twice":  {faulty{at: 6, effects: repeatFirst}, "shut-down"},
		"other order":    {faulty{at: 6, effects: reverse}, ""},
		"wakes late":     {faulty{at: 4, deadline: func(at demux.Time) demux.Time { return at + 1 }}, "probation"},
		"wakes early":    {faulty{at: 4, deadline: func(at demux.Time) demux.Time { return at - 1 }}, ""},
		"wakes at once":  {faulty{at: 4, deadline: func(demux.Time) demux.Time { return 0 }}, "probation"},
		"forgets a wake": {faulty{at: 1, deadline: func(demux.Time) demux.Time { return demux.Never }}, "deadline"},
	} {
		t.Run(name, func(t *testing.T) {
			o := demux.Options{Addrs: []string{"a:1", "b:1"}, Credential: "secret", Prefix: "p"}
			client := newModel(t, o)
			model := newModel(t, o)
			c.client.Core = client
			l := reference.NewLockstep(&c.client, model)
			for i := range inputs {
				l.Step(0, &inputs[i])
			}
			d := l.Divergence()
			if c.rule == "" {
				require.Nil(t, d, "%v", d)
				return
			}
			require.NotNil(t, d)
			require.Equal(t, c.client.at, d.Step)
			require.Equal(t, c.rule, d.Rule, d)
			require.Contains(t, d.String(), "rule "+c.rule+": "+rule.Find(c.rule).Text)
			require.NotContains(t, d.String(), "secret")
		})
	}
}

// A divergence cites the rule of the first missing effect, or else the rule that handled the input.
func TestRuleOfEffect(t *testing.T) {
	busy := demux.Effect{Kind: demux.EffectComplete, Op: 2, Outcome: demux.Busy}
	granted := demux.Effect{Kind: demux.EffectComplete, Op: 1, Outcome: demux.Granted, Token: 7, Lease: 1000}
	closed := demux.Effect{Kind: demux.EffectClose, Gen: 1, Reason: demux.ReasonFatal}
	for name, c := range map[string]struct {
		input demux.Input
		does  []demux.Effect
		rule  string
	}{
		"keeps a torn connection": {demux.Input{Kind: demux.InputWrote, Gen: 1, Failed: true}, nil, "torn-stream"},
		"is busy, and not full": {demux.Input{Kind: demux.InputAcquire, Op: 2, Key: "k", Lease: 1},
			[]demux.Effect{busy}, "own-capacity"},
		"finds no request": {demux.Input{Kind: demux.InputReceived, Gen: 1, Data: []byte("T k p-1\n")}, nil,
			"values"},
		"ignores an error": {demux.Input{Kind: demux.InputReceived, Gen: 1, Data: []byte("E odd\nA k p-1 7 1000\n")},
			[]demux.Effect{granted}, "fatal"},
		"reads past an error": {demux.Input{Kind: demux.InputReceived, Gen: 1, Data: []byte("E odd\nA k p-1 7 1000\n")},
			[]demux.Effect{closed, granted}, ""},
	} {
		o := demux.Options{Addrs: []string{"a:1"}, Credential: "secret", Prefix: "p", MaxAcquires: 1}
		client := newModel(t, o)
		model := newModel(t, o)
		does := func([]demux.Effect) []demux.Effect { return c.does }
		l := reference.NewLockstep(&faulty{Core: client, at: 3, effects: does}, model)
		l.Step(0, &inputs[0])
		l.Step(0, &inputs[2])
		l.Step(0, &c.input)
		require.NotNil(t, l.Divergence(), name)
		require.Equal(t, c.rule, l.Divergence().Rule, "%s: %v", name, l.Divergence())
	}
}

// A divergence in a write cites the rule of the first missing frame. An extra frame has no rule.
func TestRuleOfFrame(t *testing.T) {
	steps := []demux.Input{
		{Kind: demux.InputAcquire, Op: 1, Key: "k", Wait: 1000, Lease: 1000},
		{Kind: demux.InputOpened, Gen: 1},
		{Kind: demux.InputWrote, Gen: 1, N: 1 << 20},
		{Kind: demux.InputReceived, Gen: 1, Data: []byte("A k p-1 7 1000\n")},
		{Kind: demux.InputAcquire, Op: 2, Key: "k", Wait: 1000, Lease: 1000},
		{Kind: demux.InputWrote, Gen: 1, N: 1 << 20},
		{Kind: demux.InputReceived, Gen: 1, Data: []byte("A other p-9 9 1000\n")}, // an orphan: it closes connection 1
		{Kind: demux.InputClosed, Gen: 1},
		{Kind: demux.InputRelease, Op: 3, Key: "k", Token: 7},
		{Kind: demux.InputAcquire, Op: 4, Key: "k", Wait: 1000, Lease: 1000},
		{Kind: demux.InputAcquire, Op: 5, Key: "k", Wait: 1000, Lease: 1000},
		{Kind: demux.InputTick},
		{Kind: demux.InputOpened, Gen: 2}, // writes "H 1 secret", "R other 9", "R k 7", "A k p-3 0 1000"
		{Kind: demux.InputWrote, Gen: 2, N: 1 << 20},
		{Kind: demux.InputRelease, Op: 6, Key: "k", Token: 7},
		{Kind: demux.InputClosed, Gen: 2},
		{Kind: demux.InputTick},
		{Kind: demux.InputOpened, Gen: 3}, // writes "H 1 secret", "R other 9", "R k 7", "A k p-4 0 1000"
	}
	for name, c := range map[string]struct {
		step     int
		old, new string
		rule     string
	}{
		"wait":                  {5, " 1000 1000\n", " 1001 1000\n", "order"},
		"lease":                 {5, " 1000 1000\n", " 1000 1001\n", "order"},
		"owner of another":      {5, "p-2", "p-1", "order"},
		"sent acquire again":    {13, "A k p-3", "A k p-2 1000 1000\nA k p-3", ""},
		"one acquire too many":  {13, "A k p-3", "A k p-4 1000 1000\nA k p-3", ""},
		"no acquire":            {13, "A k p-3 0 1000\n", "", "order"},
		"release of held grant": {5, "A k", "R k 7\nA k", ""},
		"release of no grant":   {5, "A k", "R k 8\nA k", ""},
		"orphan left out":       {13, "R other 9\n", "", "orphan"},
		"orphan of another key": {13, "R other 9\n", "R k 9\n", "orphan"},
		"release twice":         {13, "R k 7\n", "R k 7\nR k 7\n", ""},
		"release for each call": {18, "R k 7\n", "R k 7\nR k 7\n", ""},
		"orphan twice":          {13, "R other 9\n", "R other 9\nR other 9\n", ""},
		"release left out":      {13, "R k 7\n", "", "order"},
		"release not repeated":  {18, "R k 7\n", "", "release-again"},
		"other order":           {13, "R other 9\nR k 7\n", "R k 7\nR other 9\n", "order"},
	} {
		t.Run(name, func(t *testing.T) {
			o := demux.Options{Addrs: []string{"a:1", "b:1"}, Credential: "secret", Prefix: "p", Grace: 5 * time.Second}
			client := newModel(t, o)
			model := newModel(t, o)
			rewrite := func(effects []demux.Effect) []demux.Effect {
				effects = slices.Clone(effects)
				for i := range effects {
					data := strings.Replace(string(effects[i].Data), c.old, c.new, 1)
					require.NotEqual(t, data, string(effects[i].Data))
					effects[i].Data = []byte(data)
				}
				return effects
			}
			l := reference.NewLockstep(&faulty{Core: client, at: c.step, effects: rewrite}, model)
			now := demux.Time(0)
			for i := range steps {
				if steps[i].Kind == demux.InputTick {
					now += demux.Time(time.Second)
				}
				l.Step(now, &steps[i])
			}
			require.NotNil(t, l.Divergence())
			require.Equal(t, c.rule, l.Divergence().Rule, l.Divergence())
		})
	}
}

// If the client dials too early, the divergence says when the reference model dials.
func TestEarlyDial(t *testing.T) {
	o := demux.Options{Addrs: []string{"a:1", "b:1"}, Credential: "secret", Prefix: "p"}
	client := newModel(t, o)
	model := newModel(t, o)
	dial := withExtra(demux.Effect{Kind: demux.EffectDial, Gen: 2, Addr: 1})
	l := reference.NewLockstep(&faulty{Core: client, at: 2, effects: dial}, model)
	l.Step(0, &demux.Input{Kind: demux.InputAcquire, Op: 1, Key: "k", Wait: 1000, Lease: 1000})
	l.Step(5, &demux.Input{Kind: demux.InputClosed, Gen: 1})
	require.Equal(t, "pacing", l.Divergence().Rule)
	require.Greater(t, l.Divergence().WantDeadline, demux.Time(5))
	require.Equal(t, model.Deadline(), l.Divergence().WantDeadline)
}

// wrongHighWater is a client whose high-water mark is always 7.
type wrongHighWater struct{ *demux.Machine }

func (f wrongHighWater) Entries(yield func(demux.Entry)) {
	f.Machine.Entries(func(e demux.Entry) {
		if e.Kind == demux.EntryHighWater {
			e.Token = 7
		}
		yield(e)
	})
}

// Wrong state is a divergence even before it has any effect.
func TestStateDiff(t *testing.T) {
	o := demux.Options{Addrs: []string{"a:1"}, Credential: "secret", Prefix: "p"}
	client, err := demux.New(o)
	require.NoError(t, err)
	model := newModel(t, o)
	l := reference.NewLockstep(wrongHighWater{client}, model)
	for l.Divergence() == nil {
		l.Step(0, &demux.Input{Kind: demux.InputTick})
	}
	require.Equal(t, "held-grant", l.Divergence().Rule)
	require.EqualValues(t, 7, l.Divergence().State.Got.Token)
	require.Contains(t, l.Divergence().String(), "Token:7")
}

func withExtra(e demux.Effect) func([]demux.Effect) []demux.Effect {
	return func(effects []demux.Effect) []demux.Effect { return append(effects, e) }
}

func repeatFirst(effects []demux.Effect) []demux.Effect { return append(effects, effects[0]) }

func reverse(effects []demux.Effect) []demux.Effect {
	slices.Reverse(effects)
	return effects
}

// The reference model cites only rules that exist.
func TestCitedRulesExist(t *testing.T) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	cited := regexp.MustCompile(`(?m)(?:emit|complete|closeConn|endAcquire|endRelease|endCall|add)\("([a-z-]+)"` +
		`|(?:inputRule =|rule =|rule:|Entry[A-Za-z]+: *|return) "([a-z-]+)"`)
	seen := map[string]bool{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") || file == "format.go" {
			continue
		}
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range cited.FindAllStringSubmatch(string(text), -1) {
			id := strings.Join(m[1:], "")
			seen[id] = true
			require.Equal(t, id, rule.Find(id).ID)
		}
	}
	require.Greater(t, len(seen), 20)
}
