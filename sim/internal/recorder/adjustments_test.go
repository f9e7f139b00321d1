package recorder

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/trace"
)

// words defines the vocabulary of the scripts below. Client 0 acquires and releases token 7, with a wait and a lease of
// one minute. Capital letters are the replies that it reads.
var words = map[string][]trace.Event{
	"acquire": {
		{Kind: trace.AcquireCalled, Wait: 60_000, Lease: 60_000},
		{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Lease: 60_000},
	},
	"acquire-sent-as-1s": {
		{Kind: trace.AcquireCalled, Wait: 60_000, Lease: 60_000},
		{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Lease: 1000},
	},
	"acquire-with-deadline": {{Kind: trace.AcquireCalled, Wait: 60_000, Lease: 60_000, Deadline: trace.Second}},

	"call":           {{Kind: trace.AcquireCalled, Wait: 60_000, Lease: 60_000}},
	"request":        {{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Lease: 60_000}},
	"request-unsent": {{Kind: trace.FrameUnsent, Frame: wire.OpAcquire}},
	"new-request":    {{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Lease: 60_000, Owner: trace.Owner{N: 1}}},

	"release": {{Kind: trace.ReleaseCalled, Token: 7}},
	"write":   {{Kind: trace.FrameWritten, Frame: wire.OpRelease, Token: 7}},
	"unsent":  {{Kind: trace.FrameUnsent, Frame: wire.OpRelease, Token: 7}},
	"crash":   {{Kind: trace.ClientCrashed}},
	"forge":   {{Kind: trace.ReplyForged, Frame: wire.OpGranted, Token: 7}},

	"forge-new-owner": {{Kind: trace.ReplyForged, Frame: wire.OpGranted, Token: 7, Owner: trace.Owner{N: 1}}},
	"clock-forward":   {{Kind: trace.ClockJumped, Jump: 60 * trace.Second}},
	"clock-back":      {{Kind: trace.ClockJumped, Jump: -60 * trace.Second}},

	"A": {{Kind: trace.ReplyRead, Frame: wire.OpGranted, Token: 7}},
	"T": {{Kind: trace.ReplyRead, Frame: wire.OpTimedOut}},
	"R": {{Kind: trace.ReplyRead, Frame: wire.OpReleased, Token: 7}},
	"N": {{Kind: trace.ReplyRead, Frame: wire.OpNotFound, Token: 7}},

	// An outcome ends the oldest open call.
	"granted":       {{Kind: trace.OutcomeReached, Outcome: trace.Granted, Token: 7, Lease: 60_000}},
	"granted-1s":    {{Kind: trace.OutcomeReached, Outcome: trace.Granted, Token: 7, Lease: 1000}},
	"granted-1h":    {{Kind: trace.OutcomeReached, Outcome: trace.Granted, Token: 7, Lease: 3_600_000}},
	"valid-59s":     {{Kind: trace.OutcomeReached, Outcome: trace.Granted, Token: 7, Valid: 59 * trace.Second}},
	"valid-1h":      {{Kind: trace.OutcomeReached, Outcome: trace.Granted, Token: 7, Valid: 3600 * trace.Second}},
	"expired":       {{Kind: trace.OutcomeReached, Outcome: trace.Expired}},
	"released":      {{Kind: trace.OutcomeReached, Outcome: trace.Released}},
	"not-found":     {{Kind: trace.OutcomeReached, Outcome: trace.NotFound}},
	"lease-expired": {{Kind: trace.OutcomeReached, Outcome: trace.NotFound, Cause: trace.CauseExpired}},
	"not-sent":      {{Kind: trace.OutcomeReached, Outcome: trace.NotSent}},
	"indeterminate": {{Kind: trace.OutcomeReached, Outcome: trace.Indeterminate}},

	// Another client is sent a forged copy of the grant, releases it, or gets the lock.
	"forge-to-rival": {{Kind: trace.ReplyForged, Client: 1, Frame: wire.OpGranted, Token: 7}},
	"rival-writes":   {{Kind: trace.FrameWritten, Client: 1, Frame: wire.OpRelease, Token: 7}},
	"rival": {
		{Kind: trace.AcquireCalled, Client: 1, Lease: 1000},
		{Kind: trace.OutcomeReached, Client: 1, Outcome: trace.Granted, Token: 8, Lease: 1000},
	},
}

// record returns the history of a script. Each word takes a second, and "..." takes a minute.
func record(t *testing.T, script string) *model.History {
	var r Recorder
	r.Start(&trace.Header{Keys: []string{"a"}})
	var now, skew trace.Time
	for word := range strings.FieldsSeq(script) {
		if word == "..." {
			now += 60 * trace.Second
			continue
		}
		require.Contains(t, words, word)
		now += trace.Second
		for _, e := range words[word] {
			skew += e.Jump
			e.At, e.Local = now, now+skew
			r.Observe(&e)
		}
	}
	r.Stop(now)
	return r.History()
}

// Each adjustment to the history has a correct client that needs it, and faulty clients that try to hide behind it.
func TestAdjustments(t *testing.T) {
	const held, passes = "acquire A granted ", ""
	const overtaken = "release write release write N not-found indeterminate "
	for adjustment, scripts := range map[string]map[string]string{
		"the client's own release": {
			"acquire indeterminate A write R rival":    passes,
			held + "release not-sent write R rival":    passes,
			held + "write R ... rival":                 passes,
			held + "write release R released rival":    passes,
			held + "write R rival":                     checker.Overlap,
			held + "write rival":                       checker.Overlap,
			held + "write R rival release released":    checker.Overlap,
			held + "write R release write N not-found": checker.NotFoundWhileHeld,
			"acquire A write granted R rival":          checker.Overlap,
		},
		"a grant that was read twice": {
			held + "release not-sent A write rival release write R released": passes,
			held + "A rival release write R released":                        checker.Overlap,
			held + "A write R rival release write N not-found":               checker.Overlap,
			held + "A acquire granted":                                       checker.TokenUnique,
			held + "release write N not-found A":                             checker.NotFoundWhileHeld,

			// Only the rule holder catches this client, which frees the lock while no other caller wants it.
			held + "A write R release write N not-found": passes,

			// One write carries the client's release and a caller's. The reply to the first reaches a later call.
			held + "release not-sent A release write write N not-found release write R released": passes,
		},
		"the lease": {
			"acquire A granted-1s ... rival": passes,
			"acquire A granted-1s rival":     checker.Overlap,
			"acquire A granted-1h ... rival": checker.Overlap,
		},
		"the write time": {
			"call ... request A granted ... rival":                    passes,
			"call request ... request A granted rival":                passes,
			"call request ... new-request A granted rival":            passes,
			"call ... request A granted rival":                        checker.Overlap,
			"call request request-unsent ... request A granted rival": checker.Overlap,
			"call ... request indeterminate A rival":                  checker.Overlap,
		},
		"the reported validity": {
			"acquire A valid-59s ... rival":                        passes,
			"acquire A ... valid-59s rival":                        passes, // held up before it returns
			"clock-back acquire ... A valid-59s rival":             passes, // its clock stood still
			"acquire A valid-1h release write indeterminate rival": passes,
			"acquire A valid-1h ... rival":                         checker.Overlap,
			"acquire ... A valid-59s rival":                        checker.Overlap,
			"clock-back ... acquire ... A valid-59s rival":         checker.Overlap,
			"acquire A valid-1h ... release write N not-found":     checker.NotFoundWhileHeld,
		},
		"a late grant": {
			"acquire indeterminate A write A R rival":  passes,
			"acquire A indeterminate write A R rival":  passes,
			"acquire-sent-as-1s indeterminate A rival": checker.Overlap,
			"acquire indeterminate A rival":            checker.Overlap,
		},
		"the client's own timeout": {
			"acquire ... expired":            passes,
			"acquire-with-deadline expired":  passes,
			"acquire clock-forward expired":  passes,
			"acquire ... clock-back expired": passes,
			"acquire expired":                checker.TimedOutWhileFree,
			"acquire ... T expired":          checker.TimedOutWhileFree,
		},
		"several attempts": {
			held + "release write write N not-found":         passes,
			held + "release write write ... N lease-expired": passes,
			held + "release write write N lease-expired":     checker.NotFoundWhileHeld,
			held + "release write unsent write N not-found":  checker.NotFoundWhileHeld,
		},
		"overlapping calls": {
			held + "release release write R released released":                        passes,
			held + "release write rival release write N not-found R released":         passes,
			held + "release release write R released release write released released": passes,
			held + "release release write not-found ... not-found":                    checker.NotFoundWhileHeld,
			held + "release release write not-found write not-found":                  checker.NotFoundWhileHeld,
			held + "release release write not-found ... crash":                        checker.NotFoundWhileHeld,
			held + "... rival release release write N not-found released":             checker.StaleRelease,

			// Three separate requests, and the reply to the first arrives last.
			held + "release write release write N not-found release write N not-found R released": passes,
		},
		"a reply to an earlier call's request": {
			held + overtaken + "release write N R released":                 passes,
			held + overtaken + "release write N N released":                 checker.NotFoundWhileHeld,
			held + overtaken + "release write R R released":                 checker.NotFoundWhileHeld,
			held + "... release write N not-found release write R released": checker.NotFoundThenReleased,
		},
		"an answer without a request": {
			held + "release write R released rival release released":        passes,
			held + "release write indeterminate R rival release released":   passes,
			held + "release write R released release not-found":             passes,
			held + "... release write N not-found release released":         checker.NotFoundThenReleased,
			held + "release write indeterminate ... rival release released": checker.StaleRelease,
			held + "release write R released release write N released":      checker.DoubleRelease,
		},
		"not sent despite a request": {
			held + "A release write not-sent rival":     passes,
			held + "release write forge not-sent rival": passes,
			held + "release write not-sent rival":       checker.Overlap,
		},
		"a forged reply": {
			"acquire forge A granted rival":                    passes,
			held + "forge-new-owner acquire granted":           passes,
			held + "acquire forge A granted":                   passes,
			held + "acquire indeterminate forge A":             passes,
			held + "acquire indeterminate forge A write rival": passes,
			held + "release write forge N not-found":           passes,
			held + "crash forge A write R rival":               passes,
			held + "forge-to-rival rival-writes rival":         passes,
			held + "rival-writes rival":                        checker.Overlap,
			held + "write R rival forge-to-rival":              checker.Overlap,
			held + "write R rival crash forge":                 checker.Overlap,
			held + "forge acquire granted":                     checker.TokenUnique,
			held + "forge A write R rival":                     checker.Overlap,
			held + "rival release write forge R released":      checker.Overlap,
			held + "release write not-found forge":             checker.NotFoundWhileHeld,
		},
		"a crash": {
			held + "release write crash rival": passes,
			held + "write crash rival":         checker.Overlap,
			held + "crash rival":               checker.Overlap,
		},
	} {
		for script, want := range scripts {
			t.Run(adjustment+"/"+script, func(t *testing.T) {
				got := checker.Check(record(t, script))
				require.Equal(t, want, got.Property, got.Evidence)
				require.Equal(t, want == passes, got.Verdict == checker.Pass, got.Evidence)
			})
		}
	}
}
