package jepsen_test

import (
	"strings"
	"testing"
	"testing/iotest"

	"ticketing/model/history"
	"ticketing/model/jepsen"

	"github.com/stretchr/testify/require"
)

// edn has a nemesis, another kind of operation, a crashed process that continues as process 5, and each kind of value.
const edn = `; a comment, with "quotes
[{:type :invoke, :f :acquire, :process 0, :time 10, :index 0, :value nil}
 {:type :info, :f :start, :process :nemesis, :value [:isolated {"n1" #{"n2" "n3"}}]}
 #jepsen.history.Op{:index 2, :time 20, :type :ok, :process 0, :f :acquire, :value {:fence 7, :type :odd}}
 {:process 1 :type :invoke :f :acquire} {:process 2 :type :invoke :f :read}
 {:process 0, :type :invoke, :f :release}, {:process 1, :type :info, :f :acquire, :error [:odd "a \"b\" {"]}
 {:process 0, :type :ok, :f :release, :time 30}
 {:process 5, :type :invoke, :f :release} {:process 5, :type :ok, :f :release}
 {:process 5, :type :invoke, :f :release} {:process 5, :type :fail, :f :release, :error :not-held}
 {:process 0, :type :invoke, :f :acquire, :value [k nil]}]`

func TestRead(t *testing.T) {
	h, err := jepsen.Read(iotest.HalfReader(strings.NewReader(edn)))
	require.NoError(t, err)
	require.NoError(t, new(history.Validator).Validate(h))
	h.Source = history.NewSource(strings.NewReader(edn))
	require.Contains(t, history.Describe(h, 0), "line 4:  #jepsen.history.Op{:index 2")
	var text strings.Builder
	require.NoError(t, history.WriteText(&text, h))
	require.Equal(t, `ticketing-history 1 drift 0 uncertainty 0 lane recorded tokens unordered
key lock
key k
acquire c0 lock 1@10 2@20 wait 0 granted - lease none
acquire c1 lock 3@20 5@20 wait 0 indeterminate
release c0 lock 4@20 6@30 token - tries 1 released
release c5 lock 7@30 8@30 token - tries 1 indeterminate
release c5 lock 9@30 10@30 token - tries 0 not-sent
acquire c0 k 11@30 - wait 0 indeterminate
`, text.String())
	empty, err := jepsen.Read(strings.NewReader(""))
	require.NoError(t, err)
	require.Empty(t, empty.Ops)
}

func TestReadErrors(t *testing.T) {
	const call = "{:process 1, :type :invoke, :f :acquire}\n"
	for in, want := range map[string]string{
		call + "{:process 1":               `line 2: "", want the end of a value`,
		call + "{:process 1]}":             `line 2: "]", want the end of a value`,
		call + "7":                         `line 2: "7", want a map`,
		call + `{:error "` + "\n":          "line 2: literal not terminated",
		call + call:                        `line 2: process 1 has ":invoke" before the last operation ended`,
		call + "{:process 1, :f :acquire}": `line 2: process 1 has "" before`,
		call + "{:process 2 :f :acquire}":  `line 2: process 2 has "" without its :invoke`,
		`{:process 1, :type :invoke, :f :release, :value ["a b"]}`:    "line 1: a key with the byte 0x20",
		strings.Repeat("[", 9) + "{:value" + strings.Repeat("[", 200): `line 1: "[", want the end of a value`,
	} {
		_, err := jepsen.Read(strings.NewReader(in))
		require.ErrorContains(t, err, want, in)
	}
}
