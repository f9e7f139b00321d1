package demuxtest

import (
	"math"
	"slices"

	"ticketing/client/demux"
)

// NewReleasingGrants is like [demux.New], but returns a deliberately faulty core that releases each grant as soon as
// the caller receives it. This core cannot be copied, so it is not suitable for the model checker.
func NewReleasingGrants(o demux.Options) (demux.Core, error) {
	machine, err := demux.New(o)
	return &releasing{Core: machine, keys: map[demux.OpID]string{}, lastOwn: math.MaxUint64}, err
}

type releasing struct {
	demux.Core
	keys    map[demux.OpID]string // the key of each acquire
	lastOwn demux.OpID            // ID of the last injected release; counts down to avoid callers' IDs
}

func (c *releasing) Step(now demux.Time, in *demux.Input) []demux.Effect {
	if in.Kind == demux.InputAcquire {
		c.keys[in.Op] = in.Key
	}

	effects := slices.Clone(c.Core.Step(now, in))
	for _, e := range effects {
		if e.Outcome == demux.Granted {
			c.lastOwn--
			release := demux.Input{Kind: demux.InputRelease, Op: c.lastOwn, Key: c.keys[e.Op], Token: e.Token}
			effects = append(effects, c.Core.Step(now, &release)...)
		}
	}
	return slices.DeleteFunc(effects, func(e demux.Effect) bool { return e.Op >= c.lastOwn })
}
