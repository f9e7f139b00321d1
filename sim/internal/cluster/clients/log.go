package clients

import (
	"cmp"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// loggedMax is the number of recent log lines kept per client.
const loggedMax = 1000

// Logs holds each client's most recent log lines for use in failure reports. It stays empty unless the clients
// implement [adapter.Logger].
type Logs struct {
	lines   [trace.MaxClients][]trace.LogLine
	frozen  bool    // see Freeze
	ranLast []int16 // the client that ran last, as a one-element slice; empty until a client runs
}

// collectLog stores and traces client c's new log lines. It drains the log even if nobody will read it, so that the
// client behaves the same with and without tracing.
func (cs *Clients) collectLog(c int, logger adapter.Logger) {
	cs.enter()
	texts := logger.TakeLog()
	cs.leave()

	logs := &cs.logs
	logs.ranLast = append(logs.ranLast[:0], int16(c))
	for _, text := range texts {
		if !logs.frozen {
			line := trace.LogLine{Step: cs.env.Step(), At: cs.env.Now(), Client: int16(c), Text: text}
			all := append(logs.lines[c], line)
			logs.lines[c] = all[max(0, len(all)-loggedMax):]
		}
		if cs.env.Tracing() {
			cs.Begin(trace.ClientLogged, c).Data = []byte(text)
			cs.env.EmitDetail()
		}
	}
}

// Logs returns the clients' recent log lines.
func (cs *Clients) Logs() *Logs { return &cs.logs }

// Exist reports whether the clients implement [adapter.Logger] and at least one of them has run.
func (l *Logs) Exist() bool { return len(l.ranLast) > 0 }

// Freeze stops storing log lines, so that later output cannot evict the lines stored so far. Later lines still appear
// in the trace.
func (l *Logs) Freeze() { l.frozen = true }

// Last returns the last n lines that the given clients logged at or before the given step, oldest first. Only the most
// recent 1,000 lines per client are retained.
func (l *Logs) Last(clients []int16, step int64, n int) []trace.LogLine {
	var lines []trace.LogLine
	for _, client := range clients {
		lines = append(lines, l.lines[client]...)
	}
	lines = slices.DeleteFunc(lines, func(line trace.LogLine) bool { return line.Step > step })
	slices.SortStableFunc(lines, func(a, b trace.LogLine) int { return cmp.Compare(a.Step, b.Step) })
	return append([]trace.LogLine(nil), lines[max(0, len(lines)-n):]...)
}
