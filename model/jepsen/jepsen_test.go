package jepsen_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/model/jepsen"
	"ticketing/sim/simtest/long"
)

// check returns the verdict, property and notes for a file, or the error.
func check(text string, o jepsen.Options) string {
	f, err := jepsen.Read(strings.NewReader(text), o)
	if err != nil {
		return err.Error()
	}
	r := checker.Check(f.History)
	return fmt.Sprintf("%v %s %v", r.Verdict, r.Property, f.Notes)
}

// sequential expands operations of the form "process f type [value]", separated by semicolons.
func sequential(ops string) (text string) {
	for op := range strings.SplitSeq(ops, "; ") {
		w := append(strings.SplitN(op, " ", 4), "nil")
		for _, eventType := range []string{"invoke", w[2]} {
			text += fmt.Sprintf("{:process %s :f :%s :type :%s :value %s}\n", w[0], w[1], eventType, w[3])
		}
	}
	return text
}

func TestSyntax(t *testing.T) {
	for _, v := range []string{
		`##-Inf`, `#"a\d\""`, `1/2`, `1.5e3M`, `\}`, `\"`, `[\a\; \newline]`, "\"a\n}\"", `#_ #_ 1 2 3`, `1 #_[2]`,
		`#{1 (2)}`, `#:a{:b 1}`, `#object[a.B 0x1f "c"]`, `#inst "2020"`, `#'a/b`, `{"n1" :up}`, "; }\n:é",
	} {
		text := strings.ReplaceAll(sequential("0 acquire ok; 1 acquire ok"), "{", "#jepsen.history.Op{:x "+v+" ")
		require.True(t, jepsen.Detect([]byte(text)), v)
		require.Equal(t, "violation overlap [ignored fields: :x (4)]", check(text, jepsen.Options{}), v)
	}
}

func TestEveryTruncationIsRefused(t *testing.T) {
	for _, text := range []string{
		"[" + sequential(`0 acquire ok ["a\"" #{1}]`) + "]",
		`[{"process":0,"type":"invoke","f":"acquire","value":null},{"process" : 0,"type":"ok","f":"acquire"}]`,
	} {
		require.Regexp(t, "^pass", check(text, jepsen.Options{}))
		for n := 1; n < len(text); n++ {
			require.Contains(t, check(text[:n], jepsen.Options{}), "the file is truncated", text[:n])
		}
	}
}

func TestRefusals(t *testing.T) {
	const call = "{:process 1, :type :invoke, :f :acquire}\n"
	for _, c := range [][2]string{
		{call + "{:process 1]}", "line 2: unexpected ']'"},
		{call + "7", `line 2: "7", want a map`},
		{call + call, "has not completed its operation of line 1"},
		{call + "{:process 2 :f :acquire :type :ok}", "without its :invoke"},
		{call + "{:process 1 :f :acquire :type :ok :value [a 1]}", "but its :invoke does not"},
		{"{:process 1 :f :acquire}", "the :type is"},
		{"{:f :acquire :type :ok}", "needs a :process"},
		{"{:f 1 :f 2}", "occurs twice"},
		{"{:f}", "without a value"},
		{"[] []", "after the end"},
		{strings.Repeat("[", 200), "levels of nesting"},
		{strings.Repeat("#_", 200), "levels of nesting"},
		{strings.Repeat("#a ", 200), "levels of nesting"},
		{strings.Repeat("a", 5<<20), "an event of more than"},
	} {
		require.Contains(t, check(c[0], jepsen.Options{}), c[1])
	}
}

func TestVerdicts(t *testing.T) {
	for o, cases := range map[jepsen.Options][][2]string{
		{}: {
			{`0 acquire ok "a b"; 1 acquire ok [b nil]; 2 acquire ok {:lock c}`, "^pass"},
			{`:a acquire ok {:key k}; :b acquire ok k`, "^violation overlap"},
			{"0 acquire ok; 0 release ok 9", "only some operations name a lock"},
			{"0 acquire ok; 0 unlock ok; 1 acquire ok", "cannot check the events :unlock"},
			{"0 acquire ok; 0 read info; 5 release ok; 1 acquire ok", "^pass.*ignored events: :read"},
			{"0 acquire info; 0 release ok; 0 release ok", "^violation not-holder"},
			{"0 acquire ok {:fence 2}; 0 release ok; 1 acquire ok {:fence 2}", "^violation token-unique"},
			{"0 acquire ok [a {:fence 2}]; 1 acquire ok [b {:fence 1}]", "^pass.*fences checked: 2"},
			{"0 acquire ok {:fence 2}; 0 release ok; 1 acquire ok {:fence 1}; 2 release ok", "^violation token-order"},
			{"0 acquire ok {:fence x}", "^pass.*ignored fences"},
		},
		{OneLock: true}: {{"0 acquire ok a; 1 acquire ok b", "^violation overlap.*ignored fields: :value"}},
		{Reentrant: true}: {
			{"0 acquire ok; 0 acquire ok; 0 release ok; 1 acquire ok", "^violation overlap"},
			{"1 acquire fail; 0 acquire ok; 0 acquire ok; 0 release info; 1 acquire ok", "^violation overlap"},
			{"0 acquire ok; 0 acquire ok; 0 release ok; 0 release info; 1 acquire ok", "^pass"},
			{"0 acquire ok; 0 acquire info; 5 release ok", "cannot tell"},
			{"0 acquire ok; 0 acquire info; 5 acquire ok", "cannot tell"},
		},
	} {
		for _, c := range cases {
			require.Regexp(t, c[1], check(sequential(c[0]), o), c[0])
		}
	}
}

// A call is an operation of a random history.
type call struct {
	process   int
	f, result string
	from, to  int64
	holder    bool // whether the process had acquired the lock and not released it
}

// randomCalls returns a short history of three threads, and its text.
func randomCalls(random *rand.Rand) (calls []*call, text string) {
	threads := []call{{process: 0}, {process: 1}, {process: 2}}
	for now := int64(1); now < 16 || threads[0].f+threads[1].f+threads[2].f != ""; now++ {
		c := &threads[random.IntN(3)]
		if c.f == "" && now < 16 {
			c.f = []string{"acquire", "release"}[random.IntN(2)]
			c.from = now
			text += fmt.Sprintf("{:process %d :f :%s :type :invoke}\n", c.process, c.f)
		} else if c.f != "" {
			c.result = []string{"ok", "ok", "info", "info", "fail"}[random.IntN(5)]
			c.to = now
			text += fmt.Sprintf("{:process %d :f :%s :type :%s}\n", c.process, c.f, c.result)
			calls = append(calls, new(*c))
			switch c.result {
			case "info":
				*c = call{process: c.process + 3}
			case "ok":
				c.holder = c.f == "acquire"
			}
			c.f = ""
		}
	}
	return calls, text
}

// linearizable applies the rules of the package documentation by search. The state is the acquire that holds the lock.
func linearizable(calls []*call) bool {
	var operations []porcupine.Operation
	crashes := map[int]*call{}
	for _, c := range calls {
		switch c.result {
		case "ok":
			operations = append(operations, porcupine.Operation{Input: c, Call: c.from, Return: c.to})
		case "info":
			operations = append(operations, porcupine.Operation{Input: c, Call: c.from, Return: 1 << 30})
			crashes[c.process] = c
		}
	}
	frees := func(c, held *call) bool {
		crash := crashes[held.process]
		switch {
		case c.holder:
			return held.process == c.process && held.result == "ok"
		case held.result == "info":
			return held.to < c.to
		}
		return crash != nil && crash.holder && crash.from < c.from
	}
	m := porcupine.NondeterministicModel{
		Init: func() []any { return []any{nil} },
		Step: func(state, input, _ any) (next []any) {
			c := input.(*call)
			if c.result == "info" {
				next = append(next, state)
			}
			if c.f == "acquire" && state == nil {
				next = append(next, c)
			} else if c.f == "release" && state != nil && frees(c, state.(*call)) {
				next = append(next, nil)
			}
			return next
		},
	}
	return porcupine.CheckOperations(m.ToModel(), operations)
}

func TestCrashesAgainstSearch(t *testing.T) {
	histories := long.N(1000, 10_000)
	random := rand.New(rand.NewPCG(1, 2))
	refused := 0
	for range histories {
		calls, text := randomCalls(random)
		switch got := check(text, jepsen.Options{}); {
		case strings.Contains(got, "cannot tell"):
			refused++
		case linearizable(calls):
			require.Regexp(t, "^pass", got, text)
		default:
			require.Regexp(t, "^violation", got, text)
		}
	}
	require.Less(t, refused, histories/5)
}
