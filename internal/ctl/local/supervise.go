package local

import (
	"context"
	"time"

	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// supervise reports changes of nodes until ctx ends, then stops the nodes.
func (u *upCmd) supervise(ctx context.Context) {
	last := map[paxos.NodeID]local.State{}
	for _, n := range u.cluster.Nodes() {
		last[local.ProcessOf(n.ID)] = u.cluster.State(n.ID)
	}
	ticker := time.NewTicker(superviseInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			u.Note("")
			u.stopStarted()
			return
		case <-ticker.C:
		}
		running := len(u.cluster.Nodes())
		for _, n := range u.cluster.Nodes() {
			state := u.cluster.State(n.ID)
			if state.Status == local.Stopped {
				running--
			}
			if name := local.ProcessOf(n.ID); state.Status != last[name].Status || state.PID != last[name].PID {
				u.noteChange(name, state)
				last[name] = state
			}
		}
		if running == 0 {
			u.Note("no node is left")
			return
		}
	}
}

const superviseInterval = 250 * time.Millisecond

func (u *upCmd) noteChange(id paxos.NodeID, state local.State) {
	switch {
	case state.Status == local.Stopped && state.Hint != "":
		u.Note("%s has ended: %s (%s starts it again)", id, state.Hint, u.LocalCommand("start", []paxos.NodeID{id}))
	case state.Status == local.Running:
		u.Note("%s is running (process %d)", id, state.PID)
	default:
		u.Note("%s is %s", id, state.Status)
	}
}
