package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/lni/dragonboat/v4/statemachine"
	"go.etcd.io/bbolt"

	"paxos/replica"
	"paxos/test/bench/counter"
)

// queue.go and store.go are symbolic links into examples/jobs, so both libraries run that example's state machine.

var (
	jobPayload  = bytes.Repeat([]byte("x"), counter.PayloadBytes)
	addCommand  = command{Op: "add"}.encode(jobPayload...)
	takeCommand = command{"take", job{Worker: "bench"}}.encode()
)

// finishJob adds a job, then takes the oldest job and finishes it.
func finishJob(ctx context.Context, propose func(context.Context, []byte) ([]byte, error)) error {
	if _, err := propose(ctx, addCommand); err != nil {
		return err
	}
	taken, err := propose(ctx, takeCommand)
	if err != nil {
		return err
	}
	finish := command{Op: "finish"}
	if err = json.Unmarshal(taken, &finish.job); err == nil {
		_, err = propose(ctx, finish.encode())
	}
	return err
}

// countJobs reads all jobs. It returns an error unless each has its payload and was finished at the first attempt.
func (s *store) countJobs() (n int, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		return tx.Bucket(jobs).ForEach(func(id, data []byte) error {
			j, _ := batch{tx}.load(id)
			if n++; !j.Done || j.Attempt != 1 || !bytes.Equal(tx.Bucket(payloads).Get(id), jobPayload) {
				return fmt.Errorf("job %s was not finished at the first attempt, or has another payload", data)
			}
			return nil
		})
	})
	return n, err
}

type paxosJobs struct {
	paxosMember
	store *store
}

func openReplicaJobs(p memberConfig) (member, error) {
	s, err := openStore(p.dir)
	if err != nil {
		return nil, err
	}
	m := &paxosJobs{store: s}
	return m, m.start(p, func(c replica.Config) (*replica.Replica, error) { return replica.OpenDisk(c, s) })
}

func (m *paxosJobs) increment(ctx context.Context) error { return finishJob(ctx, m.Propose) }

func (m *paxosJobs) count(ctx context.Context) (n int, err error) {
	readErr := m.Read(ctx, func() { n, err = m.store.countJobs() })
	return n, errors.Join(readErr, err)
}

type dragonboatJobs struct{ *dragonboatMember }

func openDragonboatJobs(p memberConfig) (member, error) {
	m, err := newDragonboat(p)
	if err != nil {
		return nil, err
	}
	newMachine := func(uint64, uint64) statemachine.IOnDiskStateMachine { return &dragonboatStore{dir: p.dir} }
	return dragonboatJobs{m}, m.host.StartOnDiskReplica(m.members, false, newMachine, m.config())
}

func (m dragonboatJobs) increment(ctx context.Context) error { return finishJob(ctx, m.propose) }

// dragonboatStore implements statemachine.IOnDiskStateMachine on the example's store. It keeps a single receipt, which
// holds the index of the last applied entry.
type dragonboatStore struct {
	*store
	dir       string
	restoring sync.Mutex // dragonboat may call Lookup during RecoverFromSnapshot
}

func (s *dragonboatStore) Open(<-chan struct{}) (index uint64, err error) {
	if s.store, err = openStore(s.dir); err != nil {
		return 0, err
	}
	stored, err := s.Receipts()
	if len(stored) > 0 {
		index = binary.BigEndian.Uint64(stored[0])
	}
	return index, err
}

// Update applies all entries in one synced transaction. dragonboat has no log time, so no job times out.
func (s *dragonboatStore) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	b, err := s.Begin()
	if err != nil {
		return nil, err
	}
	for i, e := range entries {
		if entries[i].Result.Data, err = b.Apply(e.Index, 0, e.Cmd); err != nil {
			return nil, errors.Join(err, b.Rollback())
		}
	}
	last := entries[len(entries)-1].Index
	return entries, b.Commit(replica.Receipt{Index: last, Data: key(last), Obsolete: last})
}

func (*dragonboatStore) Sync() error { return nil }

func (s *dragonboatStore) Lookup(any) (any, error) {
	s.restoring.Lock()
	defer s.restoring.Unlock()
	return s.countJobs()
}

func (s *dragonboatStore) PrepareSnapshot() (any, error) { return s.Freeze() }

func (*dragonboatStore) SaveSnapshot(frozen any, w io.Writer, _ <-chan struct{}) error {
	v := frozen.(replica.View)
	_, err := v.WriteTo(w)
	return errors.Join(err, v.Close())
}

func (s *dragonboatStore) RecoverFromSnapshot(r io.Reader, _ <-chan struct{}) error {
	s.restoring.Lock()
	defer s.restoring.Unlock()
	return s.Restore(r)
}
