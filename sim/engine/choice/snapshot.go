package choice

// A Snapshot captures the initial state of a [Source] as plain data that can be sent to another process.
type Snapshot struct {
	Draws   []Draw      // the draws to replay
	Streams [][4]uint64 // state of the generators used once Draws is exhausted; empty for a [Replay]
	Seeded  bool        // the source is a [Seeded]
}

// TakeSnapshot returns a snapshot of src, which must not have been used since it was last reset. It returns nil unless
// src is a [Seeded], a [Replay], a [Branch], or a [Recorder] wrapping one of them.
func TakeSnapshot(src Source) *Snapshot {
	switch src := src.(type) {
	case *Recorder:
		return TakeSnapshot(src.Source)
	case *Replay:
		return &Snapshot{Draws: src.draws}
	case *Branch:
		return &Snapshot{Draws: src.prefix.draws, Streams: TakeSnapshot(&src.rest).Streams}
	case *Seeded:
		s := Snapshot{Seeded: true}
		for _, g := range src.streams {
			s.Streams = append(s.Streams, g.s)
		}
		return &s
	}
	return nil
}

// Source returns a new source that makes the same draws as the original.
func (s *Snapshot) Source() Source {
	var b Branch
	b.prefix.Reset(s.Draws)
	if len(s.Streams) == 0 {
		return &b.prefix
	}
	for i, state := range s.Streams {
		b.rest.streams[i].s = state
	}
	if s.Seeded {
		return &b.rest
	}
	return &b
}
