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

// faulty is a client that does what the protocol asks, but for one fault in the step number at.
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

func TestPairFindsDifference(t *testing.T) {
	nothing := func([]demux.Effect) []demux.Effect { return nil }
	for name, c := range map[string]struct {
		client faulty
		rule   string // "": no difference
	}{
		"none":           {faulty{}, ""},
		"no dial":        {faulty{at: 1, effects: nothing}, "pacing"},
		"no write":       {faulty{at: 3, effects: nothing}, "probation"},
		"no close":       {faulty{at: 6, effects: nothing}, "shut-down"},
		"notice closes":  {faulty{at: 5, effects: more(demux.Effect{Kind: demux.EffectClose, Gen: 1})}, "notice"},
		"settled twice":  {faulty{at: 6, effects: repeatFirst}, "shut-down"},
		"other order":    {faulty{at: 6, effects: reverse}, ""},
		"wakes late":     {faulty{at: 4, deadline: func(at demux.Time) demux.Time { return at + 1 }}, "probation"},
		"wakes early":    {faulty{at: 4, deadline: func(at demux.Time) demux.Time { return at - 1 }}, ""},
		"wakes at once":  {faulty{at: 4, deadline: func(demux.Time) demux.Time { return 0 }}, "probation"},
		"forgets a wake": {faulty{at: 1, deadline: func(demux.Time) demux.Time { return demux.Never }}, "deadline"},
	} {
		t.Run(name, func(t *testing.T) {
			o := demux.Options{Addrs: []string{"a:1", "b:1"}, Credential: "secret", Prefix: "p"}
			client, err := reference.New(o)
			require.NoError(t, err)
			specification, err := reference.New(o)
			require.NoError(t, err)
			c.client.Core = client
			p := reference.NewLockstep(&c.client, specification)
			for i := range inputs {
				p.Step(0, &inputs[i])
			}
			d := p.Divergence()
			if c.rule == "" {
				require.Nil(t, d, "%v", d)
				return
			}
			require.NotNil(t, d)
			require.Equal(t, c.client.at, d.Step)
			require.Equal(t, c.rule, d.Rule.ID, d)
			require.Contains(t, d.String(), "rule "+c.rule+": "+d.Rule.Text)
			require.NotContains(t, d.String(), "secret")
		})
	}
}

// TestPairNamesRuleOfInput has a client that does something else in the step after its first write.
func TestPairNamesRuleOfInput(t *testing.T) {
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
			"register-first"},
		"ignores an error": {demux.Input{Kind: demux.InputReceived, Gen: 1, Data: []byte("E odd\nA k p-1 7 1000\n")},
			[]demux.Effect{granted}, "fatal"},
		"reads on": {demux.Input{Kind: demux.InputReceived, Gen: 1, Data: []byte("E odd\nA k p-1 7 1000\n")},
			[]demux.Effect{closed, granted}, "rest-dropped"},
	} {
		o := demux.Options{Addrs: []string{"a:1"}, Credential: "secret", Prefix: "p", MaxAcquires: 1}
		client, err := reference.New(o)
		require.NoError(t, err)
		specification, err := reference.New(o)
		require.NoError(t, err)
		does := func([]demux.Effect) []demux.Effect { return c.does }
		p := reference.NewLockstep(&faulty{Core: client, at: 3, effects: does}, specification)
		p.Step(0, &inputs[0])
		p.Step(0, &inputs[2])
		p.Step(0, &c.input)
		require.NotNil(t, p.Divergence(), name)
		require.Equal(t, c.rule, p.Divergence().Rule.ID, "%s: %v", name, p.Divergence())
	}
}

// TestPairNamesRuleOfFrame has a client that writes other frames than the protocol asks for.
func TestPairNamesRuleOfFrame(t *testing.T) {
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
		"wait":                  {5, " 1000 1000\n", " 1001 1000\n", "deadline"},
		"lease":                 {5, " 1000 1000\n", " 1000 1001\n", "deadline"},
		"owner of another":      {5, "p-2", "p-1", "owners"},
		"sent acquire again":    {13, "A k p-3", "A k p-2 1000 1000\nA k p-3", "no-resend"},
		"one acquire too many":  {13, "A k p-3", "A k p-4 1000 1000\nA k p-3", "probation"},
		"no acquire":            {13, "A k p-3 0 1000\n", "", "probation"},
		"release of held grant": {5, "A k", "R k 7\nA k", "held-grant"},
		"release of no grant":   {5, "A k", "R k 8\nA k", "orphan"},
		"orphan left out":       {13, "R other 9\n", "", "orphan"},
		"orphan of another key": {13, "R other 9\n", "R k 9\n", "lane"},
		"release twice":         {13, "R k 7\n", "R k 7\nR k 7\n", "held-grant"},
		"release for each call": {18, "R k 7\n", "R k 7\nR k 7\n", "one-release"},
		"orphan twice":          {13, "R other 9\n", "R other 9\nR other 9\n", "lane"},
		"release left out":      {13, "R k 7\n", "", "order"},
		"release not repeated":  {18, "R k 7\n", "", "release-again"},
		"other order":           {13, "R other 9\nR k 7\n", "R k 7\nR other 9\n", "order"},
	} {
		t.Run(name, func(t *testing.T) {
			o := demux.Options{Addrs: []string{"a:1", "b:1"}, Credential: "secret", Prefix: "p", Grace: 5 * time.Second}
			client, err := reference.New(o)
			require.NoError(t, err)
			specification, err := reference.New(o)
			require.NoError(t, err)
			p := reference.NewLockstep(&faulty{Core: client, at: c.step, effects: func(effects []demux.Effect) []demux.Effect {
				effects = slices.Clone(effects)
				for i := range effects {
					data := strings.Replace(string(effects[i].Data), c.old, c.new, 1)
					require.NotEqual(t, data, string(effects[i].Data))
					effects[i].Data = []byte(data)
				}
				return effects
			}}, specification)
			now := demux.Time(0)
			for i := range steps {
				if steps[i].Kind == demux.InputTick {
					now += demux.Time(time.Second)
				}
				p.Step(now, &steps[i])
			}
			require.NotNil(t, p.Divergence())
			require.Equal(t, c.rule, p.Divergence().Rule.ID, p.Divergence())
		})
	}
}

// TestEarlyDial: the difference says when the dial should have come.
func TestEarlyDial(t *testing.T) {
	o := demux.Options{Addrs: []string{"a:1", "b:1"}, Credential: "secret", Prefix: "p"}
	client, err := reference.New(o)
	require.NoError(t, err)
	specification, err := reference.New(o)
	require.NoError(t, err)
	dial := more(demux.Effect{Kind: demux.EffectDial, Gen: 2, Addr: 1})
	p := reference.NewLockstep(&faulty{Core: client, at: 2, effects: dial}, specification)
	p.Step(0, &demux.Input{Kind: demux.InputAcquire, Op: 1, Key: "k", Wait: 1000, Lease: 1000})
	p.Step(5, &demux.Input{Kind: demux.InputClosed, Gen: 1})
	require.Equal(t, "pacing", p.Divergence().Rule.ID)
	require.Greater(t, p.Divergence().WaitMax, demux.Time(5))
	require.Equal(t, specification.Deadline(), p.Divergence().WaitMax)
}

// forgetful remembers no grant up to token 7.
type forgetful struct{ *demux.Machine }

func (f forgetful) Entries(yield func(demux.Entry)) {
	f.Machine.Entries(func(e demux.Entry) {
		if e.Kind == demux.EntryHighWater {
			e.Token = 7
		}
		yield(e)
	})
}

// TestApart: a client that remembers something else is noticed, although it did nothing wrong yet.
func TestApart(t *testing.T) {
	o := demux.Options{Addrs: []string{"a:1"}, Credential: "secret", Prefix: "p"}
	client, err := demux.New(o)
	require.NoError(t, err)
	specification, err := reference.New(o)
	require.NoError(t, err)
	p := reference.NewLockstep(forgetful{client}, specification)
	for p.Divergence() == nil {
		p.Step(0, &demux.Input{Kind: demux.InputTick})
	}
	require.Equal(t, "held-grant", p.Divergence().Rule.ID)
	require.EqualValues(t, 7, p.Divergence().State.Got.Token)
	require.Contains(t, p.Divergence().String(), "Token:7")
}

func more(e demux.Effect) func([]demux.Effect) []demux.Effect {
	return func(effects []demux.Effect) []demux.Effect { return append(effects, e) }
}

func repeatFirst(effects []demux.Effect) []demux.Effect { return append(effects, effects[0]) }

// reverse keeps the order of dials, writes and closes: there is one of them.
func reverse(effects []demux.Effect) []demux.Effect {
	var reversed []demux.Effect
	for i := range effects {
		reversed = append(reversed, effects[len(effects)-1-i])
	}
	return reversed
}

// The specification cites only rules that exist.
func TestCitedRulesExist(t *testing.T) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	cited := regexp.MustCompile(`(?m)(?:emit|complete|closeConn|endAcquire|endRelease|endCall)\("([a-z-]+)"` +
		`|(?:ruling =|rule =|rule:|Input[A-Z][a-z]+:|return) "([a-z-]+)"`)
	seen := map[string]bool{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") || file == "difference.go" || file == "frames.go" {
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
