package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/hashicorp/raft"

	"paxos/examples/sqlite/database"
	"paxos/replica"
	"paxos/test/bench/counter"
)

// Both libraries run the state machine of examples/sqlite. An increment inserts a row.

var insertCommand, _ = database.Statement{SQL: "INSERT INTO items(text) VALUES(?)",
	Args: []any{strings.Repeat("x", counter.RowBytes)}}.Command()

var createCommand, _ = database.Statement{
	SQL: "CREATE TABLE IF NOT EXISTS items(id INTEGER PRIMARY KEY, text)"}.Command()

func checkInsert(result []byte, err error) error {
	if err == nil && !bytes.Contains(result, []byte(`"changes":1`)) {
		return fmt.Errorf("the insert returns %s", result)
	}
	return err
}

func countRows(ctx context.Context, db *database.DB) (int, error) {
	result, err := db.Query(ctx, database.Statement{SQL: "SELECT count(*) FROM items"})
	if err != nil || result.Error != "" {
		return 0, errors.Join(err, errors.New(result.Error))
	}
	n, _ := result.Rows[0][0].(int64)
	return int(n), nil
}

type paxosSQL struct {
	paxosMember
	db *database.DB
}

func openReplicaSQL(maxBatch int) func(memberConfig) (member, error) {
	return func(p memberConfig) (member, error) {
		db, err := database.Open(p.dir, maxBatch)
		if err != nil {
			return nil, err
		}
		m := &paxosSQL{db: db}
		return m, m.start(p, func(c replica.Config) (*replica.Replica, error) { return replica.OpenDisk(c, db) })
	}
}

func (m *paxosSQL) increment(ctx context.Context) error {
	return checkInsert(m.Propose(ctx, insertCommand))
}

// count also creates the table: the bench counts before its first insert.
func (m *paxosSQL) count(ctx context.Context) (n int, err error) {
	if _, err := m.Propose(ctx, createCommand); err != nil {
		return 0, err
	}
	readErr := m.Read(ctx, func() { n, err = countRows(ctx, m.db) })
	return n, errors.Join(readErr, err)
}

// raftSQL is a member on hashicorp/raft, and implements raft.FSM with one transaction per command. It stores a single
// receipt, which holds the index of the last command.
type raftSQL struct {
	raft *raft.Raft
	db   *database.DB
}

func openRaftSQL(p memberConfig) (_ member, err error) {
	m := &raftSQL{}
	if m.db, err = database.Open(p.dir, 1); err == nil {
		m.raft, err = newRaft(p, m)
	}
	return m, err
}

func (m *raftSQL) propose(command []byte) ([]byte, error) {
	applied := m.raft.Apply(command, 0)
	if err := applied.Error(); err != nil {
		return nil, err
	}
	result, _ := applied.Response().([]byte)
	err, _ := applied.Response().(error)
	return result, err
}

func (m *raftSQL) increment(context.Context) error { return checkInsert(m.propose(insertCommand)) }

func (m *raftSQL) count(ctx context.Context) (int, error) {
	if _, err := m.propose(createCommand); err != nil {
		return 0, err
	}
	return countRows(ctx, m.db)
}

func (m *raftSQL) isLeader(context.Context) bool { return m.raft.State() == raft.Leader }

func (m *raftSQL) Apply(l *raft.Log) any {
	b, err := m.db.Begin()
	if err != nil {
		return err
	}
	result, err := b.Apply(l.Index, 0, l.Data)
	if err == nil {
		err = b.Commit(replica.Receipt{Data: binary.BigEndian.AppendUint64(nil, l.Index)})
	}
	if err != nil {
		return errors.Join(err, b.Rollback())
	}
	return result
}

func (m *raftSQL) Snapshot() (raft.FSMSnapshot, error) {
	v, err := m.db.Freeze()
	return raftSnapshot{v}, err
}

func (m *raftSQL) Restore(r io.ReadCloser) error { return m.db.Restore(r) }
