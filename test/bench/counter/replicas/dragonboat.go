package main

import (
	"context"
	"io"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/statemachine"
)

const shardID = 1

// dragonboatMember is a member on dragonboat. It uses the no-op session, which does not deduplicate commands. That
// session is the faster kind, and the only kind for a state machine on disk.
type dragonboatMember struct {
	host    *dragonboat.NodeHost
	id      uint64
	members map[uint64]dragonboat.Target
	session *client.Session
}

func openDragonboat(p memberConfig) (member, error) {
	m, err := newDragonboat(p)
	if err != nil {
		return nil, err
	}
	newMachine := func(uint64, uint64) statemachine.IStateMachine { return dragonboatMachine{counts{}} }
	return m, m.host.StartReplica(m.members, false, newMachine, m.config())
}

// newDragonboat returns a member whose replica is not started.
func newDragonboat(p memberConfig) (*dragonboatMember, error) {
	for _, name := range []string{"raft", "rsm", "transport", "logdb", "dragonboat", "config", "registry"} {
		logger.GetLogger(name).SetLevel(logger.ERROR)
	}
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: p.dir, WALDir: p.dir, RaftAddress: p.addresses[p.number], RTTMillisecond: 200})
	if err != nil {
		return nil, err
	}
	all := map[uint64]dragonboat.Target{}
	for i, address := range p.addresses {
		all[uint64(i+1)] = address
	}
	session := host.GetNoOPSession(shardID)
	return &dragonboatMember{host: host, id: uint64(p.number + 1), members: all, session: session}, nil
}

func (m *dragonboatMember) config() config.Config {
	return config.Config{ReplicaID: m.id, ShardID: shardID, ElectionRTT: 10, HeartbeatRTT: 1, CheckQuorum: true,
		PreVote: true, SnapshotEntries: 1_000_000, CompactionOverhead: 100_000}
}

func (m *dragonboatMember) propose(ctx context.Context, command []byte) ([]byte, error) {
	result, err := m.host.SyncPropose(ctx, m.session, command)
	return result.Data, err
}

func (m *dragonboatMember) increment(ctx context.Context) error {
	_, err := m.propose(ctx, page)
	return err
}

func (m *dragonboatMember) count(ctx context.Context) (int, error) {
	answer, err := m.host.SyncRead(ctx, shardID, nil)
	n, _ := answer.(int)
	return n, err
}

func (m *dragonboatMember) isLeader(context.Context) bool {
	leader, _, known, err := m.host.GetLeaderID(shardID)
	return err == nil && known && leader == m.id
}

// dragonboatMachine adapts counts, the counter's state machine, to statemachine.IStateMachine.
type dragonboatMachine struct{ counts counts }

func (m dragonboatMachine) Update(e statemachine.Entry) (statemachine.Result, error) {
	return statemachine.Result{Data: m.counts.Apply(e.Cmd)}, nil
}

func (m dragonboatMachine) Lookup(any) (any, error) { return m.counts[string(page)], nil }

func (m dragonboatMachine) SaveSnapshot(w io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{}) error {
	return m.counts.Snapshot(w)
}

func (m dragonboatMachine) RecoverFromSnapshot(r io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{}) error {
	return m.counts.Restore(r)
}

func (dragonboatMachine) Close() error { return nil }
