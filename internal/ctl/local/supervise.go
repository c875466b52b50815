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
		left := len(u.cluster.Nodes())
		for _, n := range u.cluster.Nodes() {
			now := u.cluster.State(n.ID)
			if now.Status == local.Stopped {
				left--
			}
			if name := local.ProcessOf(n.ID); now.Status != last[name].Status || now.PID != last[name].PID {
				u.noteChange(name, now)
				last[name] = now
			}
		}
		if left == 0 {
			u.Note("no node is left")
			return
		}
	}
}

const superviseInterval = 250 * time.Millisecond

func (u *upCmd) noteChange(id paxos.NodeID, now local.State) {
	switch {
	case now.Status == local.Stopped && now.Hint != "":
		u.Note("%s has ended: %s (%s starts it again)", id, now.Hint, u.LocalCommand("start", []paxos.NodeID{id}))
	case now.Status == local.Running:
		u.Note("%s is running (process %d)", id, now.PID)
	default:
		u.Note("%s is %s", id, now.Status)
	}
}
