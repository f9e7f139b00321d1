package main

import (
	"cmp"
	"context"
	"fmt"
	"go/build"
	"path"
	"path/filepath"
	"reflect"
	"strings"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/spec"
	"ticketing/sim/tool/session"
)

// specFlags select what to simulate. Each flag except --known corresponds to the [spec.Setting] of the same name.
type specFlags struct {
	clientFlags
	Known []string `sep:"none" placeholder:"FILE" help:"${known}"`

	simulationFlags `group:"simulation"`
}

// simulationFlags are advanced flags, which --help lists under a separate heading.
type simulationFlags struct {
	Scenario string   `placeholder:"NAME" help:"Scenario to run (default mix); see 'ticketsim list scenarios'."`
	Faults   []string `sep:"none" placeholder:"LIST" help:"${faults}"`
	Options  []string `sep:"none" placeholder:"LIST" help:"${options}"`
	Checks   []string `sep:"none" placeholder:"LIST" help:"${checks}"`

	deploymentFlags
	Ops string `placeholder:"N" help:"Run about N operations, up to 1000000."`
}

// deploymentFlags describe a cluster and its callers.
type deploymentFlags struct {
	Latency string `placeholder:"TIME" help:"One-way delay: a duration or a range, such as 200us or 20ms..40ms."`
	Lease   string `placeholder:"TIME" help:"Ask for leases of this duration or range."`
	Hold    string `placeholder:"TIME" help:"Hold each lock for this duration or range."`
	Nodes   string `placeholder:"N" help:"Simulate 1 to 5 server nodes."`
	Clients string `placeholder:"N" help:"Simulate 1 to 4 clients."`
	Keys    string `placeholder:"N" help:"Contend for 1 to 1000 keys."`
	Callers string `placeholder:"N" help:"Run 1 to 1000 concurrent callers per client."`
}

const checksFlagHelp = "Comma-separated checks to run: linearizability, contract, policy, or individual rule names " +
	"(default: all)."

const faultsFlagHelp = "Faults to inject, such as drop=0.2,leader-change,net.split=0. NAME enables a fault or " +
	"group, NAME=RATE sets its probability per message, call or nemesis turn, and NAME=0 disables it. Unlisted " +
	"faults vary by seed unless you add others=0. See 'ticketsim list faults'."

const optionsFlagHelp = "Options for the built-in client, such as Grace=3s,MaxAcquires=64. Unlisted options vary by " +
	"seed unless you add others=default. See 'ticketsim list options'."

// spec validates the flags and returns their values, apart from --known.
func (f *specFlags) spec() (sim.Spec, error) {
	s := sim.Spec{Scenario: spec.Mix}
	for _, field := range reflect.VisibleFields(reflect.TypeOf(*f)) {
		value := reflect.ValueOf(*f).FieldByIndex(field.Index)
		if field.Anonymous || field.Name == "Known" || value.IsZero() {
			continue
		}
		name, text := strings.ToLower(field.Name), value.String()
		if lists, ok := value.Interface().([]string); ok {
			text = strings.Join(lists, ",")
		}
		if err := s.Set(name, text); err != nil {
			return s, fmt.Errorf("--%s: %w", name, err)
		}
	}

	for name := range sim.Scenarios {
		if name == s.Scenario {
			return s, nil
		}
	}
	return s, fmt.Errorf("--scenario: unknown scenario %q; see 'ticketsim list scenarios'", s.Scenario)
}

// namedChecks parses each comma-separated item of --checks separately, so that callers can tell which checks the user
// asked for by name. A Spec loses this information because it merges the items into one set. For example, "contract"
// includes the "orphan" rule, so "contract,orphan" and "contract" produce the same Spec.
func (f *specFlags) namedChecks() (named []spec.Checks) {
	for name := range strings.SplitSeq(strings.Join(f.Checks, ","), ",") {
		var checks spec.Checks
		if checks.UnmarshalText([]byte(name)) == nil { // Already validated, so this fails only if the flag is unset.
			named = append(named, checks)
		}
	}
	return named
}

// checkApplicable verifies that the requested checks, faults, options, leases and sizes apply to the client under test.
func (f *specFlags) checkApplicable(t *tool, s sim.Spec) error {
	a, err := t.client(s, f.clientFlags)
	if err != nil {
		return err
	}
	for _, checks := range f.namedChecks() {
		if err := sim.CheckApplicable(sim.Spec{Checks: checks}, a); err != nil {
			return fmt.Errorf("--checks: %w", err)
		}
	}
	for _, flag := range []struct {
		name string
		spec sim.Spec
	}{
		{"faults", sim.Spec{Scenario: s.Scenario, Faults: s.Faults}},
		{"options", sim.Spec{Options: s.Options}},
		{"lease", sim.Spec{Lease: s.Lease}},
		{"callers", sim.Spec{Callers: s.Callers}},
		{"nodes", sim.Spec{Nodes: s.Nodes}},
	} {
		if err := sim.CheckApplicable(flag.spec, a); err != nil {
			return fmt.Errorf("--%s: %w", flag.name, err)
		}
	}
	return nil
}

// clientFlags select the client under test. The two flags are mutually exclusive.
type clientFlags struct {
	Client clientFlag `xor:"c" placeholder:"core|full|./PACKAGE" help:"${client}"`
	Driver string     `xor:"c" placeholder:"COMMAND" help:"Test a client in any language; see sim/drivers."`
}

const clientFlagHelp = "Client to test: the built-in client's state machine (core, the default), the entire " +
	"built-in client (full), or your own Go package."

// permit checks that the user allows us to run the client named in s. The client must match the --client or --driver
// flag. If neither flag is set, only built-in clients are allowed. This prevents an untrusted replay file from making
// us compile or run arbitrary code.
func (f clientFlags) permit(s sim.Spec) error {
	named, _ := sim.Spec{Client: string(f.Client), Driver: f.Driver}.Canonical() // Kong rejects setting both.
	absent := f == clientFlags{}
	switch name := s.ClientName(); {
	case s.OnlyClient() == named.OnlyClient():
		return nil
	case s.Driver != "":
		return fmt.Errorf("recorded with the driver %.200q: to run that command, pass it with --driver", name)
	case absent && isBuiltIn(name):
		return nil
	case absent:
		return fmt.Errorf("recorded with the client %.200q: to compile and run it, pass it with --client", name)
	case f.Driver != "":
		return fmt.Errorf("--driver: recorded with the client %.200q, not with a driver", name)
	default:
		return fmt.Errorf("--client: recorded with %.200q, not %q", name, f.Client)
	}
}

// A clientFlag is the value of --client. It is empty if the flag is absent.
type clientFlag string

// UnmarshalText accepts a built-in client name or a directory path. It cleans the path so that "./foo" and "./foo/"
// count as the same client in saved results.
func (c *clientFlag) UnmarshalText(text []byte) error {
	name := filepath.ToSlash(string(text))
	switch {
	case isBuiltIn(name):
	case filepath.IsAbs(name):
		name = path.Clean(name)
	case build.IsLocalImport(name):
		if name = path.Clean(name); !build.IsLocalImport(name) {
			name = "./" + name
		}
	default:
		return fmt.Errorf("%.60q is not core, full, or a directory such as ./my/client", name)
	}
	*c = clientFlag(name)
	return nil
}

func isBuiltIn(client string) bool { return client == spec.Core || client == wasm.Full }

// client returns the client specified by s, compiling it if necessary. It fails if the flags do not permit that client.
//
// The "core" client runs in worker processes, where a debugger cannot reach it. To make breakpoints work, pass the
// result to [session.Debuggable].
func (t *tool) client(s sim.Spec, named clientFlags) (*adapter.Adapter, error) {
	if err := named.permit(s); err != nil {
		return nil, err
	}
	return t.adapter(s, work{})
}

// buildGuest compiles a Go client to WebAssembly. It is a variable so that the mutants command can override it.
var buildGuest = wasm.Build

// adapter returns the adapter for the client specified by s, opening and caching it on first use. It shows its
// progress as w, with the activity filled in.
func (t *tool) adapter(s sim.Spec, w work) (*adapter.Adapter, error) {
	if s.OnlyClient() == (sim.Spec{}) {
		return t.core, nil
	}
	if a := t.guests[s.OnlyClient()]; a != nil {
		return a, nil
	}

	flag, open := "--client", buildGuest
	w.activity = "compiling the client (about 30 s the first time)"
	if s.Driver != "" {
		flag, open, w.activity = "--driver", process.Open, "starting the driver"
	}
	p := t.begin(w)
	defer p.end()
	a, err := open(t.ctx, s.ClientName())
	if err != nil {
		return nil, cmp.Or(context.Cause(t.ctx), fmt.Errorf("%s %s: %w", flag, s.ClientName(), err))
	}
	a.ShrinkSteps = t.core.ShrinkSteps // Inherit the core's budget, so tests can lower it for all clients.
	t.guests[s.OnlyClient()] = a
	return a, nil
}

// session is like [tool.client], but returns a session for running the client. The caller must close the session. A
// signal abandons its runs, because one run can outlast signalTimeout.
//
// The session runs simulations in a worker process even when a debugger is attached. Otherwise, breakpoints would
// trigger in every run, and shrinking a failure takes thousands of runs. Only the run shown to the user should stop at
// breakpoints; see session.Request.Print.
func (t *tool) session(s sim.Spec, named clientFlags, known spec.Known) (*session.Session, error) {
	a, err := t.client(s, named)
	if err != nil {
		return nil, err
	}
	runner := session.New(session.Interruptible(t.ctx, a))
	runner.Known = known
	return runner, nil
}
