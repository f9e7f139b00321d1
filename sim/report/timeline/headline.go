package timeline

import (
	"regexp"
	"strings"
)

// headlines say in one sentence how two texts differ: what a client does or remembers, and after the bar, what it
// should. The first expression that fits counts. Shorthands have those for which a word in capitals stands.
var headlines = [][2]string{
	{`nothing more: (only .*) \| .*`, "$1"},
	{`(CALL) ends: not-sent.* \| it ends: indeterminate`, "$1 ends as not-sent, although a part of it was sent"},
	{`(CALL) ends: indeterminate \| it ends: not-sent.*`, "$1 ends as indeterminate, although no byte was sent"},
	{`(CALL) ends: (.*) \| it ends: (.*)`, "$1 ends as $2 instead of $3"},
	{`(CALL) ends: .* \| (CALL) ends: .*`, "$1 ends instead of $2"},
	{`(CALL) ends: (ANSWER).* \| .*\(unmatched\).*`, "THE REPLY settles $1, but is not for it"},
	{`(CALL) ends: (ANSWER).* \| (nothing more|.* closes .*)`, "$1 ends as $2 without a valid reply"},
	{`(CALL) ends: (.*?)(;.*)? \| (nothing more|.* writes .*)`, "$1 ends as $2, but must go on"},
	{`.* closes (CONN) \((\S+)\) \| .* closes CONN \((\S+)\)`, "The client closes $1 as $2 instead of $3"},
	{`.* \| .* names (.*), which is not configured`, "The client takes $1 for the address of a node"},
	{`.* names (.*), which is not configured \| .*`, "The client does not know that $1 is the address of a node"},
	{`.* \| .*; (CALL) ends: (ANSWER).*`, "Replies do not settle $1 and others"},
	{`.* \| (CALL) ends: (ANSWER).*`, "THE REPLY does not settle $1"},
	{`.* \| client \d+ closes (CONN) \((\S+)\).*`, "The client keeps $1 open, but must close it ($2)"},
	{`nothing more \| (CALL) ends: ([^;]*).*`, "$1 does not end, but must be $2"},
	{`.* closes (CONN) \((\S+)\).* \| nothing more`, "The client closes $1 ($2), but must keep it"},
	{`.* dials (node .*): .* \| (nothing more|this dial .*)`, "The client dials $1 too early"},
	{`.* dials (.*) \| .* dials (.*)`, "The client dials $1 instead of $2"},
	{`nothing more \| .* dials (node .*): .*`, "The client does not dial $1, although a request waits"},
	{`[^"]* writes "([^",]*).*, as in step.* \| .*`, `The client sends "$1" twice`},
	{`[^"]* writes "([^",]*).* \| nothing more`, `The client sends "$1", but must not do so now`},
	{`nothing more \| [^"]* writes "([^",]*).*`, `The client does not send "$1"`},
	{`[^"]* writes "(acquire [^",]*), ([^"]*)".* \| [^"]* writes "acquire [^",]*, ([^"]*)".*`,
		`The client sends "$1" with $2 instead of $3`},
	{`[^"]* writes "([^",]*).* \| [^"]* writes "([^",]*).*`, `The client sends "$1" where "$2" has to come`},
	{`.* sets (a timer for )?(.*) \| .* for (.*), because (.*)`, "The client wakes up in $2 instead of $3: $4"},

	{`its clock goes back by (.*) \| .*`, "The client's clock goes back by $1"},
	{`the held grant of (LOCK) with (TOKEN) is forgotten.*`, "The client forgets that a caller has $2 of $1"},
	{`the held grant of (LOCK) with (TOKEN) .* is forgotten`, "The client believes that a caller has $2 of $1"},
	{`the mark is (TOKEN) \| .* is (TOKEN)`, "The client may release grants above $1 by itself instead of above $2"},
	{`.* own releases of (TOKEN) is (\d+) \| .* (\d+)`, "The client queues $2 releases of $1 instead of $3"},
	{`the client's own release of (TOKEN) is missing.*`, "The client does not release $1, which no caller has"},
	{`the client's own release of (TOKEN) .* is missing`, "The client releases $1 by itself, but must not"},
	{`the client's own release of (TOKEN) .* in (.*) \| .* in (.*)`, "The client tries to release $1 for $2, not $3"},
	{`the client's own release of (TOKEN) .* \| .* of (TOKEN) .*`, "The client releases $1 by itself instead of $2"},
	{`the release of TOKEN is queued.* further request`, "A second release is sent too, instead of joining the first"},
	{`(CALL) is settled \| .* waits for .*`, "The client forgets that $1 waits for its outcome"},
	{`(CALL) is queued for sending .* is settled: (not-sent[^;]*).*`, "$1 waits to be sent instead of ending as $2"},
	{`(CALL) is queued for sending .* is settled: ([^;]*).*`, "$1 is going to be sent again instead of ending as $2"},
	{`the leader hint is empty \| .* is (.*)`, "The client forgets that $1 is named as the leader"},
	{`the leader hint is (.*) \| .* is empty`, "The client takes $1 for the leader, but must not"},
	{`(.*?) (is allowed|is|ends|waits for) (.*) \| .*? (is allowed|is|ends|waits for) (.*)`, "$1 $2 $3 instead of $5"},
}

var shorthands = strings.NewReplacer("CALL", `the [\w ]+`, "CONN", `connection \S+`, "TOKEN", `token \S+`, "LOCK",
	`lock \S+`, "ANSWER", "granted|timed-out|busy|released|not-found")

// headline says in one sentence how what a client did differs from what the protocol asks for, after a reply.
func headline(did, asked, reply string) string {
	_, did, _ = strings.Cut(did, ": ")
	_, asked, _ = strings.Cut(asked, ": ")
	who, _, _ := strings.Cut(did, " ends: ")
	if did == asked {
		asked += ", with other details"
	}
	for _, same := range regexp.MustCompile(`, \w+ [^",;]+`).FindAllString(did, -1) {
		if strings.Contains(asked, same) {
			did, asked = strings.Replace(did, same, "", 1), strings.Replace(asked, same, "", 1)
		}
	}
	text := did + " | " + strings.Replace(asked, who+" ends: ", "it ends: ", 1)
	for _, h := range headlines {
		fits := regexp.MustCompile("^" + shorthands.Replace(h[0]) + "$")
		if at := fits.FindStringSubmatchIndex(text); at != nil {
			title := strings.Replace(string(fits.ExpandString(nil, h[1], text, at)), "THE REPLY", reply, 1)
			return strings.ToUpper(title[:1]) + title[1:]
		}
	}
	return "Wrong: " + did + ". Right: " + asked
}
