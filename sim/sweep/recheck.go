package sweep

import (
	"slices"

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
)

// searchSeeds bounds the search for one finding at the start of a sweep. For a slow client it is divided by the cost.
// A finding that needs more stays [Unverified] while sweeps continue the search.
const searchSeeds = 4096

// recheck tries to make a finding of an earlier sweep fail on this build: by its replay file, then by its seed, and
// then by other seeds. If a seed succeeds, its run replaces the replay file. All runs accept what is known now.
func (s *Store) recheck(f *Finding, known spec.Known) (*replayEntry, error) {
	session := NewSession(s.adapter)
	defer session.Close()

	f.Example.Known = known
	e := &replayEntry{Signature: f.Signature}
	if file, err := replay.Load(f.ReplayFile); err == nil {
		file.Known = known
		e.State = session.Replay(file, sim.Config{}).State
	}
	if f.State == Fixed || e.State.Fails() {
		return e, nil
	}

	res, err := session.Run(f.Example.Seed, ConfigOf(&f.Example))
	if err != nil || !Fails(&res) {
		var found bool
		if res, found = s.search(session, f, e); !found {
			return e, nil
		}
	}

	res.Summary = summary.Summary{}
	res.Evidence = slices.Clone(res.Evidence)
	e.Example = &res
	e.State = StillFails
	if res.Signature() != f.Signature {
		e.State = FailsDifferently
	}

	file, again, err := replay.Record(session, res.Seed, ConfigOf(&res))
	if err != nil {
		return nil, err
	}
	file.Build = session.Build()
	file.Comment = s.comment(session, file, &again)
	return e, file.Save(replayFileName(s.dir, f))
}

// search looks for a seed that breaks the same property as f, with the Spec in which f was most frequent. It
// ignores the symptom, whose wording may have changed. It counts the seeds that it has tried in e.
func (s *Store) search(session *Session, f *Finding, e *replayEntry) (res sim.Result, found bool) {
	nights := s.nights()
	var needed uint64
	for _, spec := range specsOf(nights) {
		if n := seedsNeeded(f.Signature, spec, nights, e.State); n > 0 && (needed == 0 || n < needed) {
			needed, e.Spec = n, spec
		}
	}

	config := sim.Config{Spec: e.Spec, FailFast: true}
	config.Known = f.Example.Known
	for ; e.Searched < min(needed, uint64(searchSeeds/session.cost())); e.Searched++ {
		res, err := session.Run(e.Searched, config)
		if err != nil || Fails(&res) && res.Property == f.Example.Property {
			return res, err == nil
		}
		if Fails(&res) {
			break // Another failure may hide this one, so the rest of the search would prove nothing.
		}
	}
	return res, false
}
