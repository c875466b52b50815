package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// raftMember is a member on hashicorp/raft, and implements raft.FSM. That library accepts commands only at the leader.
type raftMember struct {
	raft   *raft.Raft
	mu     sync.Mutex
	counts counts
}

func openRaft(p memberConfig) (_ member, err error) {
	m := &raftMember{counts: counts{}}
	m.raft, err = newRaft(p, m)
	return m, err
}

// newRaft uses the library's usual store, and its largest batches.
func newRaft(p memberConfig, fsm raft.FSM) (*raft.Raft, error) {
	const cachedLogs, connections = 4096, 3
	address := p.addresses[p.number]
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = raft.ServerID(address), "error"
	config.MaxAppendEntries, config.BatchApplyCh = 1024, true
	snapshots, snapshotsErr := raft.NewFileSnapshotStore(p.dir, 2, os.Stderr)
	store, storeErr := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(p.dir, "raft.db")})
	logs, logsErr := raft.NewLogCache(cachedLogs, store)
	transport, err := raft.NewTCPTransport(address, nil, connections, 10*time.Second, os.Stderr)
	if err = errors.Join(snapshotsErr, storeErr, logsErr, err); err != nil {
		return nil, err
	}
	r, err := raft.NewRaft(config, fsm, logs, store, snapshots, transport)
	if err != nil {
		return nil, err
	}
	var all raft.Configuration
	for _, a := range p.addresses {
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(a), Address: raft.ServerAddress(a)})
	}
	return r, r.BootstrapCluster(all).Error()
}

func (m *raftMember) increment(context.Context) error { return m.raft.Apply(page, 0).Error() }

// count reads as Consul's consistent reads do: a quorum confirms the leader, and nothing is written. A new leader would
// first need a Barrier, but a change of the leader fails the measurement anyway.
func (m *raftMember) count(context.Context) (int, error) {
	err := m.raft.VerifyLeader().Error()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts[string(page)], err
}

func (m *raftMember) isLeader(context.Context) bool { return m.raft.State() == raft.Leader }

func (m *raftMember) Apply(l *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts.Apply(l.Data)
}

func (m *raftMember) Snapshot() (raft.FSMSnapshot, error) {
	var b bytes.Buffer
	return raftSnapshot{&b}, m.counts.Snapshot(&b)
}

func (m *raftMember) Restore(r io.ReadCloser) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts.Restore(r)
}

type raftSnapshot struct{ io.WriterTo }

func (s raftSnapshot) Persist(sink raft.SnapshotSink) error {
	_, err := s.WriteTo(sink)
	return errors.Join(err, sink.Close())
}

func (s raftSnapshot) Release() {
	if view, ok := s.WriterTo.(io.Closer); ok {
		_ = view.Close() // the view was only read, so nothing can be lost
	}
}
