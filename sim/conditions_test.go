package sim

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
)

// notConditions lists the parameters that a run's heading need not describe, by reason.
var notConditions = map[string]string{
	"the size or the plan of the run": "Scenario Nodes Clients Callers Ops Rounds Keys FirstCall Recovery NoExpiry " +
		"Crowd SlowConnect FreezeIn FreezeCalls Workload Instants QuiescentIn LastCallAt LastCallStep StepsMax " +
		"Net.Hosts Server.Conns Server.Keys Server.WaitersMax",
	"the client, whose options the heading lists": "Traits Tuning Policy OwnerBase Entropy",
	"it acts only through a fault, which the heading lists": "Rates Budgets Nemesis Net.Conns Net.Cuts Net.StallMin " +
		"Net.StallMax Net.KeepAlive Server.Election Server.HoldReply Server.ChallengeDelay Server.Admission " +
		"Server.SlowFollowers Server.SlowDial Server.SlowWork Server.BrokenNodes Server.GrantsOnly Server.NearMisses",
	"a name, a number or a design that an ideal cluster may have too": "Names Aliases OpShift Server.Addrs " +
		"Server.Secret Server.ChallengeName Server.Wire04 Server.Fingerprint Server.Regrant Server.QueueDies " +
		"Server.QueueLost Server.LeaseRestarts Server.WaitRestart Server.FirstToken Server.TokenGapMax " +
		"Server.TokenStep",
	"another parameter determines or bounds it": "Server.DriftPPM Net.DelayMin Net.Chunks Net.WroteMax",
}

// A new parameter must be described by conditionsOf, or be listed in notConditions.
func TestConditionsCoverEveryParameter(t *testing.T) {
	exempt := map[string]bool{"Net": true, "Server": true, "Server.Options": true} // Their fields are visited.
	for _, names := range notConditions {
		for name := range strings.FieldsSeq(names) {
			exempt[name] = true
		}
	}

	var p config.Params
	for prefix, group := range map[string]any{"": &p, "Net.": &p.Net, "Server.": &p.Server} {
		v := reflect.ValueOf(group).Elem()
		for _, field := range reflect.VisibleFields(v.Type()) {
			if exempt[prefix+field.Name] {
				continue
			}
			p = scenario.Baseline()
			require.Empty(t, conditionsOf(&p, Spec{}))
			switch value := v.FieldByIndex(field.Index).Addr().Interface().(type) {
			case *int:
				*value = 3
			case *int64:
				*value = 100
			case *time.Duration:
				*value = time.Hour
			case *config.Window:
				value.Max = time.Hour
			}
			require.Len(t, conditionsOf(&p, Spec{}), 1, prefix+field.Name)
		}
	}
}
