// Package database is SQLite as a replica.DiskMachine. This file has its batches and receipts, statement.go runs SQL,
// functions.go makes that deterministic, and snapshot.go copies the database.
package database

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/ncruces/go-sqlite3"

	"paxos/replica"
)

// schema has the two tables that are not the user's.
const schema = `
	CREATE TABLE IF NOT EXISTS replica_receipts(idx INTEGER PRIMARY KEY, data BLOB);
	CREATE TABLE IF NOT EXISTS replica_clock(id INTEGER PRIMARY KEY, zero_ms INTEGER);`

// DB implements replica.DiskMachine, Syncer, BatchLimiter, ConcurrentReader and Emptier.
type DB struct {
	dir      string
	maxBatch int
	writer   *conn
	readers  chan *conn // idle ones
	clock    *conn      // in memory, with SQLite's own functions for dates

	done     []step // the commands of the open batch that have succeeded
	current  step
	obsolete uint64 // receipts below it are deleted
}

// step is a command with its place in the log.
type step struct {
	command
	index   uint64
	logTime time.Duration

	draws        uint64 // random numbers so far
	hasLastRowid bool   // after which SQLite would draw rowids at random
}

// Open opens or creates the database in dir. maxBatch is the result of MaxBatch.
func Open(dir string, maxBatch int) (_ *DB, err error) {
	db := &DB{dir: dir, maxBatch: maxBatch, readers: make(chan *conn, 8)}
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.RemoveAll(db.scratch())); err != nil {
		return nil, err
	}
	if db.writer, err = openConn(db.path(), sqlite3.OPEN_READWRITE|sqlite3.OPEN_CREATE); err == nil {
		db.clock, err = openConn(":memory:", sqlite3.OPEN_READWRITE)
	}
	if err == nil { // a commit is atomic, and Sync makes it durable
		err = db.writer.Exec("PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL; PRAGMA journal_size_limit=67108864;" +
			schema)
	}
	if err == nil {
		db.writer.isWriter, err = true, db.replaceFunctions()
		db.writer.UpdateHook(func(op sqlite3.AuthorizerActionCode, _, _ string, rowid int64) {
			db.current.hasLastRowid = db.current.hasLastRowid || rowid == math.MaxInt64 && op != sqlite3.AUTH_DELETE
		})
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

func (db *DB) path() string { return filepath.Join(db.dir, "sql.db") }

// Close must follow that of the replica.
func (db *DB) Close() (err error) {
	for len(db.readers) > 0 {
		err = errors.Join(err, (<-db.readers).close())
	}
	return errors.Join(err, db.clock.close(), db.writer.close())
}

// MaxBatch implements replica.BatchLimiter.
func (db *DB) MaxBatch() int { return db.maxBatch }

// ReadsBesideWrites implements replica.ConcurrentReader.
func (*DB) ReadsBesideWrites() bool { return true }

// IsEmpty implements replica.Emptier.
func (db *DB) IsEmpty() (bool, error) {
	rows, err := db.writer.own("SELECT 1 FROM sqlite_schema WHERE name NOT IN ('replica_receipts', 'replica_clock')")
	return len(rows) == 0, err
}

// Receipts implements replica.DiskMachine.
func (db *DB) Receipts() (all [][]byte, _ error) {
	rows, err := db.writer.own("SELECT data FROM replica_receipts")
	for _, row := range rows {
		data, _ := row[0].([]byte) // the replica checks it
		all = append(all, data)
	}
	return all, err
}

// Sync implements replica.Syncer. A checkpoint would not do, because a slow reader can prevent it.
func (db *DB) Sync() error {
	version, err := db.writer.own("PRAGMA user_version")
	if err != nil {
		return err
	}
	return db.writer.Exec(fmt.Sprintf("PRAGMA synchronous=FULL; PRAGMA user_version=%d; PRAGMA synchronous=NORMAL",
		version[0][0]))
}

type batch struct{ *DB }

// Begin implements replica.DiskMachine.
func (db *DB) Begin() (replica.Batch, error) {
	db.done = nil
	return batch{db}, db.writer.do("BEGIN IMMEDIATE")
}

// Apply runs a command as a transaction of its own: if it fails, it leaves no trace.
func (b batch) Apply(index uint64, logTime time.Duration, data []byte) ([]byte, error) {
	s, hasSavepoint := step{index: index, logTime: logTime}, len(b.done) > 0
	if err := s.decode(data); err != nil {
		return Result{Error: err.Error()}.encode(), nil
	}
	if hasSavepoint {
		if err := b.writer.do("SAVEPOINT command"); err != nil {
			return nil, err
		}
	}
	result, err := b.run(s)
	switch {
	case err == nil && hasSavepoint:
		b.done, err = append(b.done, s), b.writer.do("RELEASE command")
	case err == nil:
		b.done = append(b.done, s)
	case !isUsersFault(err): // the replica stops
	case hasSavepoint && !b.writer.GetAutocommit():
		result, err = Result{Error: err.Error()}, b.writer.Exec("ROLLBACK TO command; RELEASE command")
	default:
		result, err = Result{Error: err.Error()}, b.redo()
	}
	return result.encode(), err
}

func (b batch) run(s step) (Result, error) {
	if b.current = s; s.Clock != 0 {
		return Result{}, b.writer.do("REPLACE INTO replica_clock VALUES(1, ?)", s.Clock-s.logTime.Milliseconds())
	}
	if _, err := b.writer.Config(sqlite3.DBCONFIG_ENABLE_FKEY, !s.NoForeignKeys); err != nil {
		return Result{}, err
	}
	result, err := b.writer.users(s.Statement)
	if broken, _, _ := b.writer.Status(sqlite3.DBSTATUS_DEFERRED_FKS, false); err == nil && broken != 0 {
		err = usersError("a deferred FOREIGN KEY constraint failed") // Commit would fail, too late for this result
	} else if err == nil && b.current.hasLastRowid {
		err = usersError("the largest rowid is reserved")
	}
	return result, err
}

// redo begins the transaction anew, as after INSERT OR ROLLBACK. A batch of one command has nothing to repeat.
func (b batch) redo() error {
	err := cmp.Or(b.Rollback(), b.writer.do("BEGIN IMMEDIATE"))
	for i := 0; i < len(b.done) && err == nil; i++ {
		_, err = b.run(b.done[i])
	}
	return err
}

func (b batch) Commit(r replica.Receipt) error {
	if r.Obsolete != b.obsolete {
		if err := b.writer.do("DELETE FROM replica_receipts WHERE idx < ?", int64(r.Obsolete)); err != nil {
			return err
		}
	}
	if err := b.writer.do("REPLACE INTO replica_receipts VALUES(?, ?)", int64(r.Index), r.Data); err != nil {
		return err
	}
	b.obsolete = r.Obsolete
	return b.writer.do("COMMIT")
}

func (b batch) Rollback() error {
	if b.writer.GetAutocommit() {
		return nil
	}
	return b.writer.do("ROLLBACK")
}
