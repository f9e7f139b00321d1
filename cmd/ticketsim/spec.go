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
	"ticketing/sim/tool/sweep"
)

// specFlags are the flags that say what to run. Each is the [spec.Setting] of the same name.
type specFlags struct {
	clientFlags
	Known []string `sep:"none" placeholder:"FILE" help:"${known}"`

	simulationFlags `group:"simulation"`
}

// simulationFlags are those of the specFlags that most users never need.
type simulationFlags struct {
	Scenario string   `placeholder:"NAME" help:"See 'ticketsim list scenarios' (default mix)."`
	Faults   []string `sep:"none" placeholder:"LIST" help:"${faults}"`
	Checks   []string `sep:"none" placeholder:"LIST" help:"${checks}"`

	Nodes   string `placeholder:"N" help:"Simulate 1 to 5 server nodes (default: drawn from the seed)."`
	Clients string `placeholder:"N" help:"Simulate 1 to 4 clients (default: drawn from the seed)."`
	Keys    string `placeholder:"N" help:"Contend for 1 to 1000 keys (default: drawn from the seed)."`
	Callers string `placeholder:"N" help:"Run 1 to 1000 concurrent callers per client (default: drawn from the seed)."`
	Ops     string `placeholder:"N" help:"Make about N acquires and releases, up to 1000000 (default: drawn)."`
}

const checksFlagHelp = "Of linearizability,contract,policy (default all), or rule names."

const faultsFlagHelp = "For example drop=0.2,leader-change,net.split=0. A name turns a fault or a group on, " +
	"=RATE sets its probability per message, call or turn (see 'ticketsim list faults'), =0 turns it off, and " +
	"others=0 turns off all the rest. What is not given is drawn from the seed."

// spec validates the flags and returns their values.
func (f *specFlags) spec() (sim.Spec, error) {
	known, err := loadKnown(f.Known)
	if err != nil {
		return sim.Spec{}, err
	}
	s := sim.Spec{Scenario: spec.Mix, Known: known}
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

// namedChecks returns the items of --checks one by one. A Spec merges them, and so loses "policy" in "contract,policy"
// and "orphan" in "contract,orphan".
func (f *specFlags) namedChecks() (named []spec.Checks) {
	for name := range strings.SplitSeq(strings.Join(f.Checks, ","), ",") {
		var checks spec.Checks
		if checks.UnmarshalText([]byte(name)) == nil { // Only an absent flag fails, because spec has validated it.
			named = append(named, checks)
		}
	}
	return named
}

// checkApplicable returns an error if --checks or --faults names something that cannot apply to the client of s.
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
	if err := sim.CheckApplicable(sim.Spec{Scenario: s.Scenario, Faults: s.Faults}, a); err != nil {
		return fmt.Errorf("--faults: %w", err)
	}
	return nil
}

// clientFlags are the two ways to name a client.
type clientFlags struct {
	Client clientFlag `xor:"c" placeholder:"core|full|./PACKAGE" help:"Our core (default), our whole client, or yours."`
	Driver string     `xor:"c" placeholder:"COMMAND" help:"A client in any language; see sim/drivers."`
}

// permit returns an error unless the client of s is the one that the user has named or, by default, a built-in one. A
// Spec may come from anybody's file, so it alone never gets a package compiled or a command started.
func (f clientFlags) permit(s sim.Spec) error {
	named, _ := sim.Spec{Client: string(f.Client), Driver: f.Driver}.Canonical() // Kong permits only one of the two.
	absent := f == clientFlags{}
	switch name := s.ClientName(); {
	case s.OnlyClient() == named.OnlyClient():
		return nil
	case s.Driver != "":
		return fmt.Errorf("recorded with the driver %.200q: to run that command, name it with --driver", name)
	case absent && isBuiltIn(name):
		return nil
	case absent:
		return fmt.Errorf("recorded with the client %.200q: to compile and run it, name it with --client", name)
	case f.Driver != "":
		return fmt.Errorf("--driver: recorded with the client %.200q, not with a driver", name)
	default:
		return fmt.Errorf("--client: recorded with %.200q, not %q", name, f.Client)
	}
}

// A clientFlag is the value of --client. It is empty if the flag is absent.
type clientFlag string

// UnmarshalText accepts a built-in client or a directory. It cleans the path, which names the client in files.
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

// client returns the client of s, which it compiles if necessary. The flags must permit it. The core has its worker
// processes even under a debugger; see [sweep.Debuggable].
func (t *tool) client(s sim.Spec, named clientFlags) (*adapter.Adapter, error) {
	if err := named.permit(s); err != nil {
		return nil, err
	}
	a, err := t.adapter(s)
	if err != nil {
		return nil, cmp.Or(context.Cause(t.ctx), err)
	}
	return a, nil
}

// buildGuest compiles a client. Command mutants replaces it in the ticketsim that it builds.
var buildGuest = wasm.Build

// adapter returns the client of s. It opens each only once.
func (t *tool) adapter(s sim.Spec) (*adapter.Adapter, error) {
	if s.OnlyClient() == (sim.Spec{}) {
		return t.core, nil
	}
	if a := t.guests[s.OnlyClient()]; a != nil {
		return a, nil
	}

	flag, open, unit := "--client", buildGuest, "compiling the client: the first time takes half a minute"
	if s.Driver != "" {
		flag, open, unit = "--driver", process.Open, "starting the driver"
	}
	p := t.begin(work{unit: unit})
	defer p.end()
	a, err := open(t.ctx, s.ClientName())
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", flag, s.ClientName(), err)
	}
	a.ShrinkSteps = t.core.ShrinkSteps // One budget holds for all clients, so that a test can lower it.
	t.guests[s.OnlyClient()] = a
	return a, nil
}

// session is like client, but returns a session, which the caller closes.
//
// It has a worker process even under a debugger. To report on one seed takes several runs, and thousands to shrink it.
// Breakpoints must be hit only in the run whose steps the report names, which is the one of Session.Showing.
func (t *tool) session(s sim.Spec, named clientFlags) (*sweep.Session, error) {
	a, err := t.client(s, named)
	if err != nil {
		return nil, err
	}
	return sweep.NewSession(a), nil
}
