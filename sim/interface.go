package sim

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster"
)

// A check looks for what few worlds show, or none: callers there give no wrong arguments, and a world prints nothing
// unless it fails. Each runner does it once, for the first seed that is every-2 modulo every. The worlds before it
// explain better what else is wrong.
type check struct {
	every uint64
	run   func() *trace.Failure
}

// NoEvent is the last fact of a failure that one of these checks found.
const NoEvent = "no event of this world has to do with that"

func checksOf(newCore cluster.NewCore) []check {
	return []check{
		{1 << 4, once(checkInterface, newCore)},
		{1 << 13, once(converse, newCore)},
		{1 << 13, once(checkMany, newCore)},
	}
}

func once(find func(cluster.NewCore) *trace.Failure, newCore cluster.NewCore) func() *trace.Failure {
	return sync.OnceValue(func() (f *trace.Failure) {
		defer func() {
			if what := recover(); what != nil {
				if f = PanicOf(what); f == nil {
					panic(what)
				}
			}
			if f != nil {
				f.Evidence = append(f.Evidence, NoEvent)
			}
		}()
		return find(newCore)
	})
}

// shippedChecks are those of the client that ships, once for all runners.
var shippedChecks = checksOf(newDemux)

func newDemux(o demux.Options) (demux.Core, error) { return demux.New(o) }

const (
	secret = "`^~`^~" // a credential, and the text of an E. No other text has two of its bytes in a row.
	ms     = time.Millisecond
)

// required are valid options without defaults.
var required = demux.Options{Addrs: []string{"n:1", "n:2"}, Credential: secret, Prefix: "|p"}

// defaults are valid options with all the defaults that package demux documents.
var defaults = demux.Options{
	Addrs: []string{"n:1", "n:2"}, Credential: secret, Prefix: "|p",
	MaxAcquires: 1024, MaxReleases: 1024, MaxLane: 64, MaxHeld: 4096, MaxClosing: 4, MaxWrite: 1 << 16,
	Grace: 500 * ms, DialTimeout: 5000 * ms, WriteStall: 5000 * ms, Probe: 250 * ms, CloseGrace: 1000 * ms,
	LaneSlack: 1000 * ms, DialSpacing: 5 * ms,
	Backoff: demux.Backoffs{Moved: backoff(10, 1000), NoLeader: backoff(100, 2000), NotActive: backoff(250, 5000),
		Auth: backoff(1000, 60_000), Broken: backoff(100, 5000), Lost: backoff(50, 5000), Own: backoff(10, 1000)},
}

func backoff(base, most time.Duration) demux.Backoff {
	return demux.Backoff{Base: base * ms, Cap: most * ms}
}

// checkInterface checks what the client refuses (rule owners), its options and names, and how it reads and writes
// frames.
func checkInterface(newCore cluster.NewCore) *trace.Failure {
	var text printed
	options := func(change func(o *demux.Options)) error {
		o := defaults
		change(&o)
		_, err := newCore(o)
		text.add(err)
		return err
	}
	text.add(defaults)
	if what := wronglyTaken(options); what != "" {
		return mistake(Interface, "the client does not refuse "+what)
	}
	o, err := required.WithDefaults()
	if err != nil || !reflect.DeepEqual(o, defaults) {
		return mistake(Interface, fmt.Sprintf("the defaults are %v, error %v", o, err))
	}
	if long := strings.Repeat("~", 801); wire.CheckCredential("a b") != wire.CheckCredential(long) {
		return mistake(Redaction, "an error tells something about the credential")
	}
	if what := wrongBound(); what != "" {
		return mistake(Interface, "the client does not keep the bounds of option "+what)
	}
	if facts := checkCodec(); facts != nil {
		return mistake(Codec, facts...)
	}
	if text.tells() {
		return mistake(Redaction, "an error or the options have a part of the credential")
	}
	if names := names(); names != allNames {
		return mistake(Interface, "the client calls outcomes and reasons "+names)
	}
	return nil
}

// printed is what the client prints. It must not have a part of the credential or of a frame (rule redact).
type printed struct{ strings.Builder }

func (p *printed) add(v any) { fmt.Fprintf(p, "%v %#v %d\n", v, v, v) }

func (p *printed) tells() bool {
	for _, part := range [...]string{"`^", "^~", "~`", "|p-"} {
		numbers := strings.Trim(fmt.Sprint([]byte(part)), "[]")
		if strings.Contains(p.String(), part) || strings.Contains(p.String(), numbers) {
			return true
		}
	}
	return false
}

func mistake(property string, facts ...string) *trace.Failure {
	return &trace.Failure{Property: property, Evidence: facts}
}

const allNames = "none granted timed-out busy not-sent indeterminate released not-found closed invalid(9) " +
	"none full cancelled deadline closed invalid(5) " +
	"none moved no-leader not-active auth-failed fatal unmatched cancel deadline torn stall dial-timeout shut-down " +
	"lost invalid(14) " +
	"none hello acquire release granted timed-out busy released not-found moved notice error invalid(12) " +
	"malformed oversized unknown invalid\n"

// names are the words for all outcomes, causes, reasons, frames and errors, as logs have them.
func names() string {
	return fmt.Sprintln(
		demux.OutcomeNone, demux.Granted, demux.TimedOut, demux.Busy, demux.NotSent, demux.Indeterminate,
		demux.Released, demux.NotFound, demux.Closed, demux.Closed+1,
		demux.CauseNone, demux.CauseFull, demux.CauseCancelled, demux.CauseDeadline, demux.CauseClosed,
		demux.CauseClosed+1,
		demux.ReasonNone, demux.ReasonMoved, demux.ReasonNoLeader, demux.ReasonNotActive, demux.ReasonAuth,
		demux.ReasonFatal, demux.ReasonUnmatched, demux.ReasonCancel, demux.ReasonDeadline, demux.ReasonTorn,
		demux.ReasonStall, demux.ReasonDial, demux.ReasonShut, demux.ReasonLost, demux.ReasonLost+1,
		wire.OpNone, wire.OpHello, wire.OpAcquire, wire.OpRelease, wire.OpGranted, wire.OpTimedOut, wire.OpBusy,
		wire.OpReleased, wire.OpNotFound, wire.OpMoved, wire.OpNotice, wire.OpError, wire.OpError+1,
		wire.KindMalformed, wire.KindOversized, wire.KindUnknown, wire.KindUnknown+1)
}

// wronglyTaken names the first wrong argument that is not refused. Worlds have the greatest valid ones.
func wronglyTaken(options func(change func(o *demux.Options)) error) string {
	word := func(n int) string { return strings.Repeat("~", n) }
	visible := "!#$%&'()*+,-./0123456789:;<=>?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[]^_abcdefghijk"
	for _, c := range [...]struct {
		what string
		err  error
	}{
		{"no key", demux.CheckAcquire("", 0, 1)},
		{"a key of 201 bytes", demux.CheckRelease(word(201), 1)},
		{"a key with a space", demux.CheckRelease("a b", 1)},
		{"a key that is not ASCII", demux.CheckAcquire("caf\u00e9", 0, 1)},
		{"a key with a letter that is ASCII in its lowest byte", demux.CheckAcquire("\u0161", 0, 1)},
		{"a wait of 2^31 ms", demux.CheckAcquire("a", 1<<31, 1)},
		{"a lease of 2^31 ms", demux.CheckAcquire("a", 0, 1<<31)},
		{"a lease of 0", demux.CheckAcquire("a", 0, 0)},
		{"the token 0", demux.CheckRelease("a", 0)},
		{"no address", options(func(o *demux.Options) { o.Addrs = nil })},
		{"an address twice", options(func(o *demux.Options) { o.Addrs = []string{"a", "b", "a"} })},
		{"an address of 256 bytes", options(func(o *demux.Options) { o.Addrs = []string{word(256)} })},
		{"65 addresses", options(func(o *demux.Options) { o.Addrs = strings.Split(visible[:65], "") })},
		{"a credential of 801 bytes", options(func(o *demux.Options) { o.Credential += word(796) })},
		{"a credential with a space", options(func(o *demux.Options) { o.Credential += " " })},
		{"a prefix of 161 bytes", options(func(o *demux.Options) { o.Prefix = word(161) })},
		{"a prefix with a space", options(func(o *demux.Options) { o.Prefix = "a b" })},
		{"a first number of 2^64-1", options(func(o *demux.Options) { o.First-- })},
	} {
		if c.err == nil {
			return c.what
		}
	}
	return ""
}

// numbers are the bounds of some options that are numbers. The others are 1 to 1<<20.
var numbers = map[string][2]int{"MaxLane": {1, 4096}, "MaxClosing": {1, 64}, "MaxWrite": {2048, 1 << 24}}

// wrongBound names an option whose bounds are not those that package demux documents.
func wrongBound() (wrong string) {
	const hour = time.Hour
	o := required
	try := func(name string, field reflect.Value, valid bool, values ...any) {
		for _, v := range values {
			field.Set(reflect.ValueOf(v))
			got, err := o.WithDefaults()
			ok := (err == nil) == valid && (valid || strings.Contains(err.Error(), name))
			if valid { // the other options have their defaults
				o = defaults
				usual := reflect.ValueOf(field.Interface())
				o = got
				field.Set(usual)
				ok = ok && reflect.DeepEqual(o, defaults)
			}
			if o = required; !ok {
				wrong = name
			}
		}
	}
	for f, field := range reflect.ValueOf(&o).Elem().Fields() {
		switch field.Interface().(type) {
		case int:
			bounds, ok := numbers[f.Name]
			if !ok {
				bounds = [2]int{1, 1 << 20}
			}
			try(f.Name, field, true, 0, bounds[0], bounds[1])
			try(f.Name, field, false, -1, cmp.Or(bounds[0]-1, -1), bounds[1]+1)
		case time.Duration:
			try(f.Name, field, true, time.Duration(0), time.Duration(1), hour)
			try(f.Name, field, false, time.Duration(-1), hour+1)
		}
	}
	for f, field := range reflect.ValueOf(&o.Backoff).Elem().Fields() {
		try("Backoff."+f.Name, field, true, backoff(0, 0), backoff(1, 1), backoff(3_600_000, 3_600_000))
		try("Backoff."+f.Name, field, false,
			backoff(0, 1), backoff(1, 0), backoff(2, 1), backoff(-1, 1), backoff(1, 3_600_001))
	}
	return wrong
}
