package replica

import (
	"context"
	"slices"
	"time"

	"paxos/internal/node/routes"
	"paxos/paxos"
)

// Status is one replica's view of the cluster. It may be out of date, so do not use it to decide which replica runs
// background work: see [Replica.Lead].
type Status struct {
	// Name is Config.Name.
	Name string
	// Cluster is the cluster's id. It is "" until a quorum has confirmed it.
	Cluster string
	// Version is the cluster's version, which says which formats its replicas may use.
	Version int
	// Leader is the replica that orders the commands, or "" if this replica reaches none that serves. It need not be
	// the replica at which Lead runs.
	Leader string
	// Term is the latest term of any task (see [Term]), or 0.
	Term uint64

	// Members has the sorted names of the members, or is nil if they are not known yet. While Changing is set, it has
	// the new members, and the old ones are still needed.
	Members  []string
	Changing bool
	// Readers has the sorted names of the members that do not vote (see [Config.Reader]). They are not in Members.
	Readers []string
	// Running has the sorted names of the replicas that gossip believes to run, members or not.
	Running []string

	// Applied counts the commands in the state machine, so it is the index of the last one.
	Applied uint64
	// Slot is the last applied slot of the log, and LogTime is its time. A slot may have many commands, or none.
	Slot    uint64
	LogTime time.Duration
	// Behind is the number of later slots of which this replica has heard.
	Behind uint64
	// CaughtUp reports whether the replica has had all acknowledged commands at some time since it was opened.
	CaughtUp bool

	// SnapshotSlot is the slot of the newest snapshot, or 0.
	SnapshotSlot uint64
	// SnapshotErr is the [MachineError] of the latest attempt to write the machine's state, or nil.
	SnapshotErr error
}

// Status returns the replica's status. It needs no quorum. It waits for a busy state machine as Read does, and fails if
// the replica is closed or has failed.
func (r *Replica) Status(ctx context.Context) (s Status, _ error) {
	err := r.withLearner(ctx, "status", func(ctx context.Context, n *service) error {
		if err := n.Loop.Inspect(ctx, func() { s = n.status() }); err != nil {
			return err
		}
		s.Leader = routes.HostHealth{Host: r.host}.JudgeUnderLoad(ctx).Leader.Machine()
		return nil
	})
	return s, err
}

// status must be called in the learner's loop.
func (s *service) status() Status {
	l := s.Learner.Status()
	status := Status{
		Name:         s.Settings.ID.Machine(),
		Version:      int(s.machine.Version()),
		Term:         s.machine.LastTerm(),
		Running:      namesOf(s.Learner.Running()),
		Applied:      s.machine.Index(),
		Slot:         uint64(l.Applied - 1),
		LogTime:      time.Duration(s.machine.Time()) * time.Millisecond,
		Behind:       uint64(max(l.Horizon+1, l.Behind, l.Applied) - l.Applied),
		CaughtUp:     l.CaughtUp,
		SnapshotSlot: uint64(l.Snapshot),
	}
	if !l.Cluster.IsZero() {
		status.Cluster = l.Cluster.String()
	}
	if c := l.Configuration; c != nil {
		status.Members, status.Changing = namesOf(c.Acceptors()), !c.Complete()
		for _, name := range namesOf(c.Learners) {
			if !slices.Contains(status.Members, name) {
				status.Readers = append(status.Readers, name)
			}
		}
	}
	if err := s.replica.snapshotErr.Load(); err != nil {
		status.SnapshotErr = *err
	}
	return status
}

func namesOf(nodes []paxos.NodeID) (names []string) {
	for _, id := range nodes {
		names = append(names, id.Machine())
	}
	slices.Sort(names)
	return names
}
