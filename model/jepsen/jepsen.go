package jepsen

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ticketing/model"
	"ticketing/model/history"
)

// Options state what a file cannot say about itself.
type Options struct {
	// Reentrant lets a holder acquire its lock again. It holds the lock until it has released it equally often.
	Reentrant bool
	// OneLock puts all events on one lock. It is for files whose :value is not a lock name but, say, a client's.
	OneLock bool
}

// A File is a Jepsen history, translated for the checker.
type File struct {
	History *model.History
	// Notes say what was ignored or assumed, in lines meant for people. Show them with the verdict.
	Notes []string
}

var (
	ticketingHeader = regexp.MustCompile(`(?m)^(\{.*")?ticketing-history`)
	jepsenStart     = regexp.MustCompile(`^[\s,]*([;\[(]|#_|(#\S+\s*)?\{\s*[:;#])|"process"\s*:`)
	lockFunction    = regexp.MustCompile(`(?i)(^|[^a-z])(un|try)?(lock|acquire|release)`)

	kinds = map[string]model.Kind{"acquire": model.Acquire, "release": model.Release}
)

// Detect reports whether a file that begins with start is for [Read] rather than [history.Read].
func Detect(start []byte) bool { return !ticketingHeader.Match(start) && jepsenStart.Match(start) }

// Read parses a history. Errors about one event have the form "line N: reason". They wrap any error from in.
func Read(in io.Reader, o Options) (*File, error) {
	r := reader{
		Options:   o,
		h:         &model.History{Header: model.Header{LaneRecorded: true, Tokens: model.TokensUnordered}},
		keys:      map[string]int32{},
		processes: map[string]*process{},
		words:     words{},
	}
	r.h.Source = r.words
	if err := parse(in, r.event); err != nil {
		return nil, err
	}
	if r.unsupported != nil {
		return nil, fmt.Errorf("cannot check the events %v: rename them to :acquire and :release, or remove them",
			r.unsupported)
	}
	for _, l := range r.locks {
		if err := r.settle(l); err != nil {
			return nil, err
		}
	}
	r.detachUnmatched()
	r.exposeFences()
	return &File{History: r.h, Notes: r.notes()}, nil
}

// A reader builds a history event by event.
type reader struct {
	Options
	h         *model.History
	now       model.Stamp      // stamp of the current event
	keys      map[string]int32 // index into h.Keys by lock name, which is empty if the file has no names
	locks     []*lock          // parallel to h.Keys
	grants    []*grant         // parallel to h.OpaqueTokens
	processes map[string]*process
	words     words

	ignoredEvents, ignoredFields, unsupported, remarks tally
}

// words has what the file calls each operation, by the position of its call. The history itself renumbers processes,
// and turns some operations into others.
type words map[int64]model.Words

// Words implements [model.Source].
func (w words) Words(op *model.Op) model.Words { return w[op.Call.Seq] }

// A process lasts from its first event until it crashes.
type process struct {
	client   int32
	began    int64 // position of its first event
	lastCall int64 // position of its latest invocation
	crashed  bool
	pending  int              // index of the operation in flight, or none
	holds    map[int32]*grant // by key
}

const none = -1

// process returns the running process with the given name.
func (r *reader) process(name string) *process {
	p := r.processes[name]
	if p == nil || p.crashed {
		number, err := strconv.ParseUint(name, 10, 30)
		if err != nil || p != nil {
			number = 1<<30 + uint64(r.now.Seq) // a number that no other process has
		}
		p = &process{client: int32(number), began: r.now.Seq, pending: none, holds: map[int32]*grant{}}
		r.processes[name] = p
	}
	return p
}

// event adds an event to the history.
func (r *reader) event(e value, line int32) error {
	if err := validateEvent(e); err != nil {
		return err
	}
	if r.now.Seq++; r.now.Seq > history.OpsMax {
		return fmt.Errorf("more than %d events", history.OpsMax)
	}
	at, _ := strconv.ParseInt(e.take("time").text, 10, 64)
	r.now.At = max(r.now.At, at) // Jepsen's times can go back slightly

	name := e.take("process").String()
	f := e.take("f").String()
	eventType := e.take("type").text
	switch {
	case name == "nemesis":
		r.ignoredEvents.add(":nemesis")
		return nil
	case name == "" || f == "":
		return errors.New("an event needs a :process and an :f")
	case !slices.Contains([]string{"invoke", "ok", "fail", "info"}, eventType):
		return fmt.Errorf("the :type is %.40q, want :invoke, :ok, :fail or :info", eventType)
	}

	p := r.process(name)
	p.crashed = eventType == "info"
	if eventType == "invoke" || p.crashed && kinds[f] == 0 {
		p.lastCall = r.now.Seq
	}
	switch kind := kinds[f]; {
	case kind == 0 && lockFunction.MatchString(f):
		r.unsupported.add(keyword(f))
	case p.pending != none && (eventType == "invoke" || r.h.Ops[p.pending].Kind != kind):
		return fmt.Errorf("process %.40q has not completed its operation of line %d", name, r.h.Ops[p.pending].Line)
	case kind == 0:
		r.ignoredEvents.add(keyword(f))
	case eventType == "invoke":
		r.words[r.now.Seq] = model.Words{Caller: "process " + printable(name), Kind: f, Outcome: ":info"}
		return r.invoke(p, kind, e, line)
	case p.pending == none:
		return fmt.Errorf("process %.40q has :%s without its :invoke", name, eventType)
	default:
		return r.complete(p, eventType, e, line)
	}
	return nil
}

// validateEvent checks that e is a map without duplicate keys.
func validateEvent(e value) error {
	if e.form != mapping {
		return fmt.Errorf("%.40q, want a map", e)
	}
	seen := map[string]bool{}
	for field := range slices.Chunk(e.items, 2) {
		name := field[0].String()
		if seen[name] {
			return fmt.Errorf("the field %s occurs twice", keyword(name))
		}
		seen[name] = true
	}
	return nil
}

// invoke records the call of an operation.
func (r *reader) invoke(p *process, kind model.Kind, e value, line int32) error {
	name, rest := r.takeName(e)
	if name == "" && rest.form == scalar && !r.OneLock {
		name, rest = rest.text, value{}
		r.remarks.add("operations whose :value was taken as a lock name, without the one-lock option")
	}
	r.ignore(e, rest)

	key, ok := r.keys[name]
	if !ok {
		key = int32(len(r.locks))
		r.keys[name] = key
		r.locks = append(r.locks, &lock{name: name})
		r.h.Keys = append(r.h.Keys, cmp.Or(url.PathEscape(name), "(unnamed)"))
	}
	if _, unnamed := r.keys[""]; unnamed && len(r.keys) > 1 {
		return errors.New("only some operations name a lock: name it in all, or use the one-lock option")
	}

	op := model.Op{
		Kind:    kind,
		Outcome: model.Indeterminate,
		Client:  p.client,
		Key:     key,
		Line:    line,
		Call:    r.now,
		Return:  model.Never,
	}
	if kind == model.Release {
		op.Tries = 1
		if g := p.holds[key]; g != nil && g.depth == 1 {
			op.Token = g.token
		} else if g == nil {
			r.locks[key].foreign = append(r.locks[key].foreign, len(r.h.Ops))
		}
	}
	p.pending = len(r.h.Ops)
	r.h.Ops = append(r.h.Ops, op)
	return history.ValidateKey(r.h.Keys[key])
}

// complete records the return of p's operation.
func (r *reader) complete(p *process, eventType string, e value, line int32) error {
	op := &r.h.Ops[p.pending]
	p.pending = none
	op.Return = r.now
	op.Line = line
	words := r.words[op.Call.Seq]
	words.Outcome = ":" + eventType
	r.words[op.Call.Seq] = words

	l := r.locks[op.Key]
	name, rest := r.takeName(e)
	if name != "" && name != l.name && eventType == "ok" {
		return fmt.Errorf("the :ok names the lock %.40q, but its :invoke does not: "+
			"name it in both, or use the one-lock option", name)
	}
	if rest.form == scalar && rest.text == l.name {
		rest = value{}
	}

	switch {
	case eventType == "fail":
		op.Outcome = model.NotSent
		op.Tries = 0
	case eventType == "info":
		r.crashed(p, op)
	case op.Kind == model.Acquire:
		r.acquired(p, op, cmp.Or(rest.take("fence").String(), e.take("fence").String()))
	default:
		p.released(op)
	}
	r.ignore(e, rest)
	return nil
}

// takeName returns the lock name that e has in a pair or a field, if any, and the rest of its :value.
func (r *reader) takeName(e value) (name string, rest value) {
	rest = e.take("value")
	if r.OneLock {
		return "", rest
	}

	var parts []string // an independent key may have several locks
	if rest.form == sequence && len(rest.items) == 2 {
		parts = append(parts, rest.items[0].String())
		rest = rest.items[1]
	} else if rest.form == sequence && len(rest.items) > 0 {
		return rest.items[0].String(), value{form: sequence, items: rest.items[1:]}
	}
	for _, field := range []string{"key", "lock", "name"} {
		if part := cmp.Or(rest.take(field).String(), e.take(field).String()); part != "" {
			parts = append(parts, part)
			break
		}
	}
	return strings.Join(parts, ":"), rest
}

// ignore counts the fields that remain in an event and in the rest of its :value.
func (r *reader) ignore(e, rest value) {
	count := func(m value, suffix string) {
		for field := range slices.Chunk(m.items, 2) {
			if field[1].form != null {
				r.ignoredFields.add(keyword(field[0].String()) + suffix)
			}
		}
	}

	e.take("index") // it repeats the order of the file
	count(e, "")
	if rest.form == mapping {
		count(rest, " in :value")
	} else if rest.String() != "" {
		r.ignoredFields.add(":value")
	}
}

func (r *reader) notes() (notes []string) {
	//lint:sorted the loop only counts
	for _, p := range r.processes {
		if p.pending != none {
			r.remarks.add("operations still in flight at the end of the file, which may be truncated")
		}
	}
	if r.ignoredEvents != nil {
		notes = append(notes, fmt.Sprint("ignored events: ", r.ignoredEvents))
	}
	if r.ignoredFields != nil {
		notes = append(notes, fmt.Sprint("ignored fields: ", r.ignoredFields))
	}
	for _, remark := range slices.Sorted(maps.Keys(r.remarks)) {
		notes = append(notes, fmt.Sprintf("%s: %d", remark, r.remarks[remark]))
	}
	return notes
}

// keyword formats a name from the file so that it is short and safe to print.
func keyword(name string) string { return fmt.Sprintf(":%.40s", printable(name)) }

// printable escapes the control characters in a name from the file.
func printable(name string) string { return strings.Trim(fmt.Sprintf("%.200q", name), `"`) }

// A tally counts up to tallyMax names, and all further ones together.
type tally map[string]int

const tallyMax = 20

func (t *tally) add(name string) {
	if *t == nil {
		*t = tally{}
	}
	if len(*t) >= tallyMax && (*t)[name] == 0 {
		name = "others"
	}
	(*t)[name]++
}

// String lists the names with their counts.
func (t tally) String() string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(t)) {
		list = append(list, fmt.Sprintf("%s (%d)", name, t[name]))
	}
	return strings.Join(list, ", ")
}
