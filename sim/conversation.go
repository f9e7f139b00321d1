package sim

import (
	"fmt"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/reference"
)

// conversation passes through most states that a client can be in.
var conversation = [...]struct {
	at demux.Time
	demux.Input
}{
	{0e6, demux.Input{Kind: demux.InputAcquire, Op: 1, Key: "a", Wait: 1000, Lease: 90}},
	{1e6, demux.Input{Kind: demux.InputAcquire, Op: 2, Key: "a", Wait: 300, Lease: 9}},
	{2e6, demux.Input{Kind: demux.InputOpened, Gen: 1}},
	{3e6, demux.Input{Kind: demux.InputRelease, Op: 3, Key: "c", Token: 7}},
	{4e6, demux.Input{Kind: demux.InputWrote, Gen: 1, N: whole}},
	{5e6, demux.Input{Kind: demux.InputReceived, Gen: 1, Data: []byte("A a |p-1 8 90\nT a")}},
	{6e6, demux.Input{Kind: demux.InputRelease, Op: 4, Key: "a", Token: 8}},
	{7e6, demux.Input{Kind: demux.InputWrote, Gen: 1, N: whole}},
	{8e6, demux.Input{Kind: demux.InputRelease, Op: 5, Key: "a", Token: 8}},
	{9e6, demux.Input{Kind: demux.InputReceived, Gen: 1, Data: []byte(" |p-2\nA a |p-9 6 900\n")}}, // an orphan
	{10e6, demux.Input{Kind: demux.InputCancel, Op: 4}},
	{11e6, demux.Input{Kind: demux.InputWrote, Gen: 1, N: whole}},
	{12e6, demux.Input{Kind: demux.InputClosed, Gen: 1}},
	{150e6, demux.Input{Kind: demux.InputTick}}, // dials again
	{151e6, demux.Input{Kind: demux.InputOpened, Gen: 2}},
	{152e6, demux.Input{Kind: demux.InputClosed, Gen: 2}},
	{153e6, demux.Input{Kind: demux.InputAcquire, Op: 6, Key: "b", Lease: 5}},
	{250e6, demux.Input{Kind: demux.InputTick}},
	{251e6, demux.Input{Kind: demux.InputOpened, Gen: 3}},
	{252e6, demux.Input{Kind: demux.InputReceived, Gen: 3, Data: []byte("N a 6\nL n:2\nR c")}},
	{253e6, demux.Input{Kind: demux.InputWrote, Gen: 3, N: whole}},
	{254e6, demux.Input{Kind: demux.InputReceived, Gen: 3, Data: []byte(" 7\nM n:1\n")}},
	{255e6, demux.Input{Kind: demux.InputAcquire, Op: 7, Key: "b", Lease: 5}},
	{256e6, demux.Input{Kind: demux.InputClosed, Gen: 3}},
	{350e6, demux.Input{Kind: demux.InputTick}},
	{351e6, demux.Input{Kind: demux.InputOpened, Gen: 4}},
	{352e6, demux.Input{Kind: demux.InputWrote, Gen: 4, N: whole}},
	{353e6, demux.Input{Kind: demux.InputCancel, Op: 7}},
	{354e6, demux.Input{Kind: demux.InputAcquire, Op: 8, Key: "b", Lease: 500}},
	{355e6, demux.Input{Kind: demux.InputClosed, Gen: 4}},
	{450e6, demux.Input{Kind: demux.InputTick}},
	{451e6, demux.Input{Kind: demux.InputOpened, Gen: 5}},
	{452e6, demux.Input{Kind: demux.InputWrote, Gen: 5, N: whole}},
	{453e6, demux.Input{Kind: demux.InputReceived, Gen: 5, Data: []byte("A b |p-5 9 500\n")}},
	{454e6, demux.Input{Kind: demux.InputRelease, Op: 9, Key: "b", Token: 9}},
	{455e6, demux.Input{Kind: demux.InputWrote, Gen: 5, N: whole}},
	{456e6, demux.Input{Kind: demux.InputClosed, Gen: 5}},
	{550e6, demux.Input{Kind: demux.InputTick}},
	{551e6, demux.Input{Kind: demux.InputOpened, Gen: 6}},
	{552e6, demux.Input{Kind: demux.InputClose, Op: 10}},
	{553e6, demux.Input{Kind: demux.InputWrote, Gen: 6, N: whole}},
	{554e6, demux.Input{Kind: demux.InputClosed, Gen: 6}},
}

// tables are how many acquires, releases, orphans and held grants a client remembers after each input, and branches how
// often it takes each branch.
const (
	tables = "1000 2000 2000 2100 2100 1101 1200 1200 1300 0310 0310 0210 0210 0210 0210 0210 1210 1210 1210 1200 " +
		"1200 0000 1000 1000 1000 1000 1000 0000 1000 1000 1000 1000 1000 0001 0100 0100 0100 0100 0100 0100 " +
		"0000 0000 "
	branches = "register-first/before-wrote 1, moved/hint 1, notice/self 1, unmatched/granted 1, cancel/writing 1, " +
		"cancel/sent 1, orphan/laned 1, lane/survived 1, lane/not-found 1, sent-per-frame/answered-first 1, " +
		"sent-per-frame/remembered-sent 1, generations/late-wrote 3, own-capacity/held-place 2, " +
		"probation/held-back 2, release-again/queued 5, release-again/spent 1, one-release/joined 1, " +
		"one-hint/dialled 1, one-hint/unproven 1, pacing/waits 11, "
)

// whole is the N of a write that was accepted as a whole.
const whole = 1 << 20

// converse has the conversation with a client. It compares what the client prints, and what it says of its tables and
// branches. After each input it changes a copy of the client, which must share no memory.
func converse(newCore cluster.NewCore) *trace.Failure {
	var text printed
	var pairs [2]*reference.Lockstep
	for i := range pairs {
		client, err := newCore(defaults)
		specified, err2 := reference.New(defaults)
		if err != nil || err2 != nil {
			return mistake(ContractViolation, "the client refuses valid options")
		}
		pairs[i] = reference.NewLockstep(client, specified)
	}
	p, client, other, counted := pairs[0], reference.ClientOf(pairs[0]), defaults, ""
	if other.Addrs = []string{"x:1", "x:2"}; client.Deadline() != demux.Never {
		return mistake(Interface, "a new client waits for something")
	}
	var probes probe.Counts
	p.SetProbes(&probes)
	for i := range conversation {
		in := &conversation[i]
		text.add(in.Input)
		for _, e := range p.Step(in.at, &in.Input) {
			text.add(e)
		}
		if d := p.Divergence(); d != nil {
			return &trace.Failure{Property: Interface, Evidence: strings.Split(d.String(), "\n")}
		}
		if c, ok := client.(interface{ Sizes() demux.Sizes }); ok {
			n := c.Sizes()
			counted += fmt.Sprintf("%d%d%d%d ", n.Acquires, n.Releases, n.Lane, n.Held)
		}
		pairs[1].CopyFrom(p)
		pairs[1].Reset(other)
	}
	if c, ok := client.(fmt.Formatter); ok {
		text.add(c)
	}
	for p, n := probe.Probe(0), len(new(probe.Counts).Take()); int(p) < n; p++ {
		if hits := probes.Hits(p); hits > 0 {
			counted += fmt.Sprintf("%s %d, ", p, hits)
		}
	}
	if text.tells() {
		return mistake(Redaction, "an input, an effect or a client shows a part of a frame")
	}
	if counted != "" && counted != tables+branches {
		return mistake(Interface, "the client counts "+counted)
	}
	return nil
}

// checkMany has as many acquires as do not fit into 16 bits. The client must write one, and settle all on Close.
func checkMany(newCore cluster.NewCore) *trace.Failure {
	const many = 1 << 16
	o := defaults
	o.MaxAcquires = many
	client, err := newCore(o)
	if err != nil {
		return mistake(ContractViolation, "the client refuses valid options")
	}
	for op := range demux.OpID(many) {
		client.Step(0, &demux.Input{Kind: demux.InputAcquire, Op: op + 1, Key: "a", Wait: 1, Lease: 1})
	}
	written := client.Step(0, &demux.Input{Kind: demux.InputOpened, Gen: 1})
	acquires := len(written) == 1 && strings.Contains(string(written[0].Data), "\nA ")
	client.Step(0, &demux.Input{Kind: demux.InputWrote, Gen: 1}) // no byte of it was sent
	if !acquires || len(client.Step(0, &demux.Input{Kind: demux.InputClose, Op: many + 1})) != many {
		return mistake(Interface, "the client loses some of 65,536 acquires")
	}
	return nil
}
