package cluster

import (
	"cmp"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// loggedMax is how many of the latest lines of each client's log a cluster keeps.
const loggedMax = 1000

// clientLogs has the latest lines that each client has logged, for the report of a failure. It stays empty unless the
// clients implement [adapter.Logger].
type clientLogs struct {
	lines   [trace.MaxClients][]trace.LogLine
	frozen  bool    // see Cluster.FreezeClientLogs
	ranLast []int16 // one element, the client that ran last, or none before any has run
}

// collectLog takes the lines that client c has just logged, keeps the latest, and traces them. It asks the client for
// them even if nobody will read them, so that the client runs in the same way with and without tracing.
func (cs *clients) collectLog(c int, logger adapter.Logger) {
	cs.enter()
	texts := logger.TakeLog()
	cs.leave()

	logs := &cs.clientLogs
	logs.ranLast = append(logs.ranLast[:0], int16(c))
	for _, text := range texts {
		if !logs.frozen {
			line := trace.LogLine{Step: cs.log.step, At: cs.queue.Now(), Client: int16(c), Text: text}
			all := append(logs.lines[c], line)
			logs.lines[c] = all[max(0, len(all)-loggedMax):]
		}
		if cs.log.trace != nil {
			cs.begin(trace.ClientLogged, c).Data = []byte(text)
			cs.emitDetail()
		}
	}
}

// HasClientLogs reports whether the clients implement [adapter.Logger], and one of them has run.
func (c *Cluster) HasClientLogs() bool { return len(c.env.clientLogs.ranLast) > 0 }

// FreezeClientLogs stops adding lines to those that [Cluster.ClientLog] can return, so that the rest of the run cannot
// displace the lines so far. Later lines are still traced.
func (c *Cluster) FreezeClientLogs() { c.env.clientLogs.frozen = true }

// ClientLog returns the last n lines that the given clients have logged up to and including a step, oldest first. It
// knows only the latest 1,000 lines of each client.
func (c *Cluster) ClientLog(clients []int16, step int64, n int) []trace.LogLine {
	var lines []trace.LogLine
	for _, client := range clients {
		lines = append(lines, c.env.clientLogs.lines[client]...)
	}
	lines = slices.DeleteFunc(lines, func(l trace.LogLine) bool { return l.Step > step })
	slices.SortStableFunc(lines, func(a, b trace.LogLine) int { return cmp.Compare(a.Step, b.Step) })
	return append([]trace.LogLine(nil), lines[max(0, len(lines)-n):]...)
}
