package reference_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/wire"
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

// encode returns the bytes of frames in the syntax of wire.ParseText.
func encode(frames ...string) string {
	var data []byte
	for _, text := range frames {
		m, err := wire.ParseText(text)
		if err != nil {
			panic(err)
		}
		data = wire.Append(data, &m)
	}
	return string(data)
}

func received(gen demux.Generation, frames ...string) demux.Input {
	return demux.Input{Kind: demux.InputReceived, Gen: gen, Data: []byte(encode(frames...))}
}

func wrote(gen demux.Generation) demux.Input {
	return demux.Input{Kind: demux.InputWrote, Gen: gen, N: 1 << 20}
}

func acquire(op demux.OpID) demux.Input {
	return demux.Input{Kind: demux.InputAcquire, Op: op, Key: "k", Wait: 1000, Lease: 1000}
}

// handshake returns the four inputs that make a dialed connection ready.
func handshake(gen demux.Generation) []demux.Input {
	return []demux.Input{
		{Kind: demux.InputOpened, Gen: gen},
		received(gen, "challenge nonce"),
		wrote(gen),
		received(gen, "not-found leader check"),
	}
}

// inputs are two acquires, which are written in steps 5 and 7, then a notice and Close.
var inputs = slices.Concat(
	[]demux.Input{acquire(1)},
	handshake(1),
	[]demux.Input{wrote(1), acquire(2), received(1, "notice b:1"), {Kind: demux.InputClose, Op: 3}},
)

func TestLockstepFindsDivergence(t *testing.T) {
	nothing := func([]demux.Effect) []demux.Effect { return nil }
	for name, c := range map[string]struct {
		client faulty
		rule   string // empty if there is no divergence
	}{
		"none":           {faulty{}, ""},
		"no dial":        {faulty{at: 1, effects: nothing}, "pacing"},
		"no digest":      {faulty{at: 3, effects: nothing}, "handshake"},
		"no write":       {faulty{at: 5, effects: nothing}, "order"},
		"no close":       {faulty{at: 9, effects: nothing}, "shut-down"},
		"notice closes":  {faulty{at: 8, effects: withExtra(demux.Effect{Kind: demux.EffectClose, Gen: 1})}, "notice"},
		"settled twice":  {faulty{at: 9, effects: repeatFirst}, "shut-down"},
		"other order":    {faulty{at: 9, effects: reverse}, ""},
		"wakes late":     {faulty{at: 7, deadline: func(at demux.Time) demux.Time { return at + 1 }}, "deadline"},
		"wakes early":    {faulty{at: 7, deadline: func(at demux.Time) demux.Time { return at - 1 }}, ""},
		"wakes at once":  {faulty{at: 7, deadline: func(demux.Time) demux.Time { return 0 }}, "deadline"},
		"forgets a wake": {faulty{at: 1, deadline: func(demux.Time) demux.Time { return demux.Never }}, "deadline"},
	} {
		t.Run(name, func(t *testing.T) {
			o := demux.Options{Addrs: []string{"a:1", "b:1"}, Secret: "hunter2"}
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
			require.NotContains(t, d.String(), "hunter2")
			digest := wire.Digest(o.Secret, []byte("nonce"))
			require.NotContains(t, d.String(), string(digest[20:]))
		})
	}
}

// A divergence cites the rule of the first missing effect, or else the rule that handled the input.
func TestRuleOfEffect(t *testing.T) {
	busy := demux.Effect{Kind: demux.EffectComplete, Op: 2, Outcome: demux.Busy}
	granted := demux.Effect{Kind: demux.EffectComplete, Op: 1, Outcome: demux.Granted, Token: 7, Lease: 1000}
	closed := demux.Effect{Kind: demux.EffectClose, Gen: 1, Reason: demux.ReasonFatal}
	errorThenGrant := received(1, "error odd", "granted k, token 7, owner 1")
	for name, c := range map[string]struct {
		input demux.Input
		does  []demux.Effect
		rule  string
	}{
		"keeps a torn connection": {demux.Input{Kind: demux.InputWrote, Gen: 1, Failed: true}, nil, "torn-stream"},
		"is busy, and not full": {demux.Input{Kind: demux.InputAcquire, Op: 2, Key: "k", Lease: 1},
			[]demux.Effect{busy}, "own-capacity"},
		"finds no request":    {received(1, "timed-out k, owner 1"), nil, "values"},
		"ignores an error":    {errorThenGrant, []demux.Effect{granted}, "fatal"},
		"reads past an error": {errorThenGrant, []demux.Effect{closed, granted}, ""},
	} {
		o := demux.Options{Addrs: []string{"a:1"}, Secret: "hunter2", MaxAcquires: 1}
		client := newModel(t, o)
		model := newModel(t, o)
		does := func([]demux.Effect) []demux.Effect { return c.does }
		l := reference.NewLockstep(&faulty{Core: client, at: 6, effects: does}, model)
		for i := range 5 {
			l.Step(0, &inputs[i])
		}
		l.Step(0, &c.input)
		require.NotNil(t, l.Divergence(), name)
		require.Equal(t, c.rule, l.Divergence().Rule, "%s: %v", name, l.Divergence())
	}
}

// A divergence in a write cites the rule of the first missing frame, or of the wrong field of an acquire. An extra
// frame has no rule.
func TestRuleOfFrame(t *testing.T) {
	steps := slices.Concat(
		inputs[:6],
		[]demux.Input{
			acquire(2), // step 7 writes owner 2
			wrote(1),
			received(1, "granted k, token 7, owner 1", "granted other, token 10, owner 1"), // the second is an orphan
			{Kind: demux.InputClosed, Gen: 1},
			{Kind: demux.InputRelease, Op: 3, Key: "k", Token: 7},
			acquire(4),
			acquire(5),
			{Kind: demux.InputTick},
		},
		handshake(2), // step 18 writes the orphan, the release, and owners 3 and 4
		[]demux.Input{
			wrote(2),
			{Kind: demux.InputRelease, Op: 6, Key: "k", Token: 7},
			{Kind: demux.InputClosed, Gen: 2},
			{Kind: demux.InputTick},
		},
		handshake(3), // step 26 writes the orphan and the release again
	)
	owner := func(n int) string { return encode(fmt.Sprintf("acquire k, owner %d, wait 1 s, lease 1 s", n)) }
	orphan := encode("release other, token 10")
	release := encode("release k, token 7")

	for name, c := range map[string]struct {
		step     int
		old, new string
		rule     string
	}{
		"wait":                  {7, owner(2), encode("acquire k, owner 2, wait 2 s, lease 1 s"), "deadline"},
		"lease":                 {18, owner(4), encode("acquire k, owner 4, wait 1 s, lease 2 s"), "seconds"},
		"owner reused":          {7, owner(2), owner(1), "owners"},
		"owner not issued":      {18, owner(3), owner(9), "owners"},
		"another acquire":       {18, owner(3), owner(4), "order"},
		"another key":           {7, owner(2), encode("acquire x, owner 2, wait 2 s, lease 1 s"), "order"},
		"malformed frame":       {7, owner(2), "?", "order"},
		"no leader check":       {3, encode("leader check"), "", "handshake"},
		"sent acquire again":    {18, owner(3), owner(2) + owner(3), ""},
		"no acquire":            {18, owner(3), "", "order"},
		"release of no grant":   {7, owner(2), release + owner(2), ""},
		"orphan left out":       {18, orphan, "", "orphan"},
		"orphan of another key": {18, orphan, encode("release k, token 10"), "orphan"},
		"release twice":         {18, release, release + release, ""},
		"release for each call": {26, release, release + release, ""},
		"orphan twice":          {18, orphan, orphan + orphan, ""},
		"release left out":      {18, release, "", "order"},
		"release not repeated":  {26, release, "", "release-again"},
		"other order":           {18, orphan + release, release + orphan, "order"},
	} {
		t.Run(name, func(t *testing.T) {
			o := demux.Options{Addrs: []string{"a:1", "b:1"}, Secret: "hunter2", Grace: 5 * time.Second}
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
	o := demux.Options{Addrs: []string{"a:1", "b:1"}, Secret: "hunter2"}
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
	o := demux.Options{Addrs: []string{"a:1"}, Secret: "hunter2"}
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
	cited := regexp.MustCompile(`(?m)(?:emit|complete|closeConn|endAcquire|endRelease|endCall|add|addRelease|giveUpConn)` +
		`\("([a-z-]+)"` +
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

// A digest that begins with an op letter is also a valid request, but must not be printed as one (rule redact).
func TestFormatHidesDigest(t *testing.T) {
	data := encode("digest "+strings.Repeat("A", wire.DigestSize), "leader check")
	write := demux.Effect{Kind: demux.EffectWrite, Gen: 1, Data: []byte(data)}
	require.Equal(t, "write 1: digest | leader check", reference.FormatEffect(write, nil))
}
