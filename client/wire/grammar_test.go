package wire

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A grammar maps each op letter of one direction to the pattern of its fields. It is an oracle that shares no code
// and no constants with the parsers. A named group holds a number, and its name is the number's size in bits.
type grammar map[byte]*regexp.Regexp

const (
	nameField  = ` [!-~]{1,200}`
	addrField  = ` [!-~]{1,255}`
	tokenField = ` (?P<64>[1-9]\d*)`
	leaseField = ` (?P<31>[1-9]\d*)`
	waitField  = ` (?P<31>0|[1-9]\d*)`
)

var (
	replyGrammar = grammar{
		'A': exactly(nameField + nameField + tokenField + leaseField),
		'T': exactly(nameField + nameField),
		'B': exactly(nameField + nameField),
		'R': exactly(nameField + tokenField),
		'N': exactly(nameField + tokenField),
		'M': exactly(addrField),
		'L': exactly(addrField),
		'E': exactly(` [!-~]+(?: [ -~]+)?`),
	}
	requestGrammar = grammar{
		'H': exactly(` 1 [!-~]{1,800}`),
		'A': exactly(nameField + nameField + waitField + leaseField),
		'R': exactly(nameField + tokenField),
	}
	startsWithOp = regexp.MustCompile(`^[A-Z]( |$)`)
)

func exactly(pattern string) *regexp.Regexp { return regexp.MustCompile("^" + pattern + "$") }

// classify returns the length of the frame at the start of in, or why it is invalid. Both are zero if the frame is
// incomplete.
func (g grammar) classify(in string) (int, Kind) {
	line, _, complete := strings.Cut(in, "\n")
	switch {
	case len(line) >= 1024:
		return 0, KindOversized
	case !complete:
		return 0, 0
	case !startsWithOp.MatchString(line):
		return 0, KindMalformed
	case g[line[0]] == nil:
		return 0, KindUnknown
	}

	pattern := g[line[0]]
	groups := pattern.FindStringSubmatch(line[1:])
	if groups == nil {
		return 0, KindMalformed
	}
	for i := 1; i < len(groups); i++ {
		bits, _ := strconv.Atoi(pattern.SubexpNames()[i])
		if _, err := strconv.ParseUint(groups[i], 10, bits); err != nil {
			return 0, KindMalformed
		}
	}
	return len(line) + 1, 0
}

// check compares a parser's result for in with the grammar.
func (g grammar) check(t *testing.T, in string, n int, err error) {
	t.Helper()
	length, kind := g.classify(in)
	if kind == 0 {
		require.NoError(t, err, "%q", in)
		require.Equal(t, length, n, "%q", in)
		return
	}

	requireKind(t, kind, n, err, in)
	require.Contains(t, []string{
		"no newline in 1024 bytes", "op", "version", "credential", "key", "owner", "token", "wait", "lease", "addr",
		"code", "text", "extra bytes",
	}, err.(*Error).What, "an error must not quote the frame (rule redact)")
}

// checkParsers checks that both parsers accept exactly what their grammar does, and that a parsed frame encodes back
// to the same bytes.
func checkParsers(t *testing.T, in string) {
	t.Helper()
	var reply Reply
	n, err := ParseReply([]byte(in), &reply)
	replyGrammar.check(t, in, n, err)
	if n > 0 {
		require.Equal(t, in[:n], string(appendReply(nil, &reply)))
	}

	var request Request
	n, err = ParseRequest([]byte(in), &request)
	requestGrammar.check(t, in, n, err)
	if n > 0 {
		require.Equal(t, in[:n], string(appendRequest(nil, &request)))
	}
}

// Every deletion, replacement and insertion of one byte in a valid frame is parsed as the grammar says.
func TestSingleByteEdits(t *testing.T) {
	for _, frame := range []string{
		"H 1 c~\n", "A k o 0 2147483647\n", "R k! 18446744073709551615\n", "A k! ~o 10000000000000000000 20\n",
		"T k o\n", "B k o\n", "R k 9\n", "N k 10\n", "M n:1\n", "L n:1\n", "E c\n", "E c t  t \n",
	} {
		for i := range frame {
			checkParsers(t, frame[:i]+frame[i+1:])
			for b := range 256 {
				edited := frame[:i] + string([]byte{byte(b)})
				checkParsers(t, edited+frame[i+1:])
				checkParsers(t, edited+frame[i:])
			}
		}
	}
}

// Every variable-length field is tried on both sides of every length limit.
func TestFieldLengths(t *testing.T) {
	for _, format := range []string{
		"A %s o 1 1\n", "A k %s 1 1\n", "T %s o\n", "T k %s\n", "B %s o\n", "B k %s\n", "R %s 1\n", "N %s 1\n",
		"M %s\n", "L %s\n", "E %s\n", "E c %s\n", "H 1 %s\n", "%s",
	} {
		for _, limit := range []int{MaxName, MaxAddr, MaxCredential, MaxFrame - 5, MaxFrame - 3, MaxFrame - 1} {
			checkParsers(t, fmt.Sprintf(format, long(limit)))
			checkParsers(t, fmt.Sprintf(format, long(limit+1)))
		}
	}
}
