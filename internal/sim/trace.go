package sim

import (
	"encoding/json"
	"fmt"
	"slices"

	"paxos/paxos"
)

// traceEvent writes a line to the trace, if there is one: the time, the node, its action, the other node, and the
// message as JSON.
func (w *World) traceEvent(id paxos.NodeID, action string, other paxos.NodeID, m paxos.Message) {
	if w.trace == nil {
		return
	}
	_, _ = fmt.Fprintf(w.trace, "%11.6f  %-10s %s", float64(w.now)/million, id, action)
	if other != "" {
		_, _ = fmt.Fprintf(w.trace, " %s", other)
	}
	if m != nil {
		_, _ = fmt.Fprintf(w.trace, " %s", describeMessage(m))
	}
	_, _ = fmt.Fprintln(w.trace)
}

// tracef is like traceEvent, for events without a message.
func (w *World) tracef(id paxos.NodeID, format string, args ...any) {
	if w.trace != nil {
		w.traceEvent(id, fmt.Sprintf(format, args...), "", nil)
	}
}

// traceFault writes a fault's kind, target and duration, and the links that it cuts or slows.
func (w *World) traceFault(f *Fault, h *host, effects *faultEffects) {
	if w.trace == nil {
		return
	}
	links := ""
	for _, from := range w.hosts {
		for _, to := range w.hosts {
			if slices.Contains(effects.links, &w.links[from.number][to.number]) {
				links += fmt.Sprintf(" %s→%s", from.id, to.id)
			}
		}
	}
	if effects.delay > 0 {
		links += fmt.Sprintf(", each message by up to %.3f s", float64(effects.delay)/million)
	}
	w.tracef(h.id, "FAULT %s for %.3f s%s", f.Kind, float64(f.For)/million, links)
}

func describeMessage(m paxos.Message) string {
	switch m := m.(type) {
	case paxos.Submit:
		return fmt.Sprintf("Submit key %q, %d bytes", m.Key, len(m.Body))
	case paxos.Settled:
		return fmt.Sprintf("Settled: %s, %v, reason %v, slot %d position %d", [...]string{"known", "not applied", "unknown", "pending"}[m.Fate],
			m.Outcome.Verdict, m.Reason, m.Outcome.Slot, m.Outcome.Position)
	case paxos.SaveSnapshot:
		return fmt.Sprintf("SaveSnapshot of slot %d", m.State.Applied()-1)
	case paxos.PartWritten:
		return fmt.Sprintf("PartWritten slot %d, next %d %s", m.Slot, m.Next, m.Damaged)
	}
	text, err := json.Marshal(m)
	if err != nil {
		return fmt.Sprintf("%T (%v)", m, err)
	}
	return fmt.Sprintf("%T %s", m, text)[len("paxos."):]
}
