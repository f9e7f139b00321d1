package cluster

import (
	"cmp"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// loggedMax is the number of recent log lines kept per client.
const loggedMax = 1000

// clientLogs holds each client's most recent log lines for use in failure reports. It stays empty unless the clients
// implement [adapter.Logger].
type clientLogs struct {
	lines   [trace.MaxClients][]trace.LogLine
	frozen  bool    // see Cluster.FreezeClientLogs
	ranLast []int16 // the client that ran last, as a one-element slice; empty until a client runs
}

// collectLog stores and traces client c's new log lines. It drains the log even if nobody will read it, so that the
// client behaves the same with and without tracing.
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

// HasClientLogs reports whether the clients implement [adapter.Logger] and at least one of them has run.
func (c *Cluster) HasClientLogs() bool { return len(c.env.clientLogs.ranLast) > 0 }

// FreezeClientLogs stops storing log lines for [Cluster.ClientLog], so that later output cannot evict the lines stored
// so far. Later lines still appear in the trace.
func (c *Cluster) FreezeClientLogs() { c.env.clientLogs.frozen = true }

// ClientLog returns the last n lines that the given clients logged at or before the given step, oldest first. The
// cluster retains only the most recent 1,000 lines per client.
func (c *Cluster) ClientLog(clients []int16, step int64, n int) []trace.LogLine {
	var lines []trace.LogLine
	for _, client := range clients {
		lines = append(lines, c.env.clientLogs.lines[client]...)
	}
	lines = slices.DeleteFunc(lines, func(l trace.LogLine) bool { return l.Step > step })
	slices.SortStableFunc(lines, func(a, b trace.LogLine) int { return cmp.Compare(a.Step, b.Step) })
	return append([]trace.LogLine(nil), lines[max(0, len(lines)-n):]...)
}
