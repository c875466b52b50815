// Package database implements replica.DiskMachine with SQLite. This file has its batches and receipts, statement.go
// runs SQL, and snapshot.go copies the database. The other files make sure that a write has the same result at all
// replicas. write.go has the rules, functions.go replaces the time and the random numbers, and shadow.go keeps the time
// out of indexes. driver.go separates errors caused by a statement from errors of the host.
package database

import (
	"cmp"
	"errors"
	"fmt"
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

// reloadSchema makes a connection plan queries as a newly opened connection would. Plans must agree between replicas,
// because a plan decides the order of rows. Without a reload, SQLite would keep statistics that were rolled back or
// deleted.
const reloadSchema = "PRAGMA writable_schema=RESET"

// DB implements replica.DiskMachine, Syncer, BatchLimiter, ConcurrentReader and Emptier.
type DB struct {
	dir      string
	maxBatch int
	writer   *conn
	readers  chan *conn // idle connections
	builtins *conn      // in memory, with SQLite's own functions
	shadows  shadows    // empty copies of tables; see shadow.go
	maxSteps int        // the most SQLite instructions that one command may execute

	succeeded []appliedCommand // the commands of the open batch that have succeeded
	current   appliedCommand   // the command that is running
	effects   effects          // of the statement that the writer runs
	obsolete  uint64           // receipts below it are deleted
}

// appliedCommand is a command with its place in the log.
type appliedCommand struct {
	command
	index   uint64
	logTime time.Duration

	randomCalls       uint64 // how often it has asked for random numbers
	usedMaxRowid      bool   // it used the largest rowid; SQLite then picks rowids at random
	changesQueryPlans bool   // it changes an index or the query planner's statistics
	hasBadIndex       bool   // SQLite found a corrupt index, and may refuse writes until the transaction ends
}

// Open opens or creates the database in dir. maxBatch is the most commands in one transaction.
func Open(dir string, maxBatch int) (_ *DB, err error) {
	db := &DB{dir: dir, maxBatch: maxBatch, readers: make(chan *conn, 8), shadows: shadows{}, maxSteps: maxSteps}
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.RemoveAll(db.scratchDir())); err != nil {
		return nil, err
	}
	if db.builtins, err = openConn(":memory:", sqlite3.OPEN_READWRITE); err == nil {
		err = db.openWriter()
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

func (db *DB) openWriter() (err error) {
	if db.writer, err = openWriterConn(db.path()); err != nil {
		return err
	}
	db.writer.UpdateHook(db.noteRowid)
	if err := errors.Join(db.replaceFunctions(), db.writer.SetAuthorizer(db.authorize)); err != nil {
		return err
	}
	// A commit is atomic, and Sync makes it durable.
	return db.writer.Exec("PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL; PRAGMA journal_size_limit=67108864;" +
		schema)
}

func (db *DB) path() string { return filepath.Join(db.dir, "sql.db") }

// Close closes the database. Close the replica first.
func (db *DB) Close() (err error) {
	for len(db.readers) > 0 {
		err = errors.Join(err, (<-db.readers).close())
	}
	return errors.Join(err, db.shadows.close(), db.builtins.close(), db.writer.close())
}

// MaxBatch implements replica.BatchLimiter.
func (db *DB) MaxBatch() int { return db.maxBatch }

// ReadsBesideWrites implements replica.ConcurrentReader.
func (*DB) ReadsBesideWrites() bool { return true }

// IsEmpty implements replica.Emptier.
func (db *DB) IsEmpty() (bool, error) {
	rows, err := db.writer.queryInternal(
		"SELECT 1 FROM sqlite_schema WHERE name NOT IN ('replica_receipts', 'replica_clock')")
	return len(rows) == 0, err
}

// Receipts implements replica.DiskMachine.
func (db *DB) Receipts() (all [][]byte, _ error) {
	rows, err := db.writer.queryInternal("SELECT data FROM replica_receipts")
	for _, row := range rows {
		data, _ := row[0].([]byte) // the replica checks it
		all = append(all, data)
	}
	return all, err
}

// Sync implements replica.Syncer. It rewrites user_version, unchanged, in a synced commit, which makes all earlier
// commits durable too. A checkpoint would not do, because a slow reader can prevent it.
func (db *DB) Sync() error {
	version, err := db.writer.queryInternal("PRAGMA user_version")
	if err != nil {
		return err
	}
	return db.writer.Exec(fmt.Sprintf("PRAGMA synchronous=FULL; PRAGMA user_version=%d; PRAGMA synchronous=NORMAL",
		version[0][0]))
}

// batch implements replica.Batch. It is one SQLite transaction that holds several commands.
type batch struct{ *DB }

// Begin implements replica.DiskMachine.
func (db *DB) Begin() (replica.Batch, error) {
	db.succeeded = nil
	return batch{db}, db.writer.execInternal("BEGIN IMMEDIATE")
}

// Apply runs a command as a transaction of its own: if it fails, it leaves no trace. A failed command is rolled back to
// a savepoint. The first command of a batch needs none, and where a savepoint cannot undo the failure, redo repeats the
// batch without the command.
func (b batch) Apply(index uint64, logTime time.Duration, data []byte) ([]byte, error) {
	s, hasSavepoint := appliedCommand{index: index, logTime: logTime}, len(b.succeeded) > 0
	if err := s.decode(data); err != nil {
		return Result{Error: err.Error()}.encode(), nil
	}
	if hasSavepoint {
		if err := b.writer.execInternal("SAVEPOINT command"); err != nil {
			return nil, err
		}
	}
	result, err := b.run(s)
	switch {
	case err == nil && hasSavepoint:
		b.succeeded, err = append(b.succeeded, s), b.writer.execInternal("RELEASE command")
	case err == nil:
		b.succeeded = append(b.succeeded, s)
	case !isUserError(err): // a fault of this host, which stops the replica
	case b.writer.hasPanicked: // replace the connection, and repeat the batch
		result, err = Result{Error: err.Error()}, cmp.Or(b.writer.close(), b.shadows.close())
		if err == nil {
			err = b.openWriter()
		}
		if err == nil {
			err = b.redo()
		}
	case hasSavepoint && !b.writer.GetAutocommit() && !b.current.changesQueryPlans && !b.current.hasBadIndex:
		result, err = Result{Error: err.Error()}, b.writer.Exec("ROLLBACK TO command; RELEASE command")
	default:
		result, err = Result{Error: err.Error()}, b.redo()
	}
	return result.encode(), err
}

// run executes one command in the open transaction. A command with a Clock only sets the database's clock.
func (b batch) run(s appliedCommand) (Result, error) {
	if b.current = s; s.Clock != 0 {
		return Result{}, b.writer.execInternal("REPLACE INTO replica_clock VALUES(1, ?)",
			s.Clock-s.logTime.Milliseconds())
	}
	if _, err := b.writer.Config(sqlite3.DBCONFIG_ENABLE_FKEY, !s.NoForeignKeys); err != nil {
		return Result{}, err
	}
	result, err := b.write()
	if b.current.usedMaxRowid && (err == nil || s.IsStrict && isUserError(err)) {
		return result, userError("the largest rowid is reserved") // any other error may be due to a random rowid
	} else if err != nil {
		return result, err
	}
	if broken, _, _ := b.writer.Status(sqlite3.DBSTATUS_DEFERRED_FKS, false); broken != 0 {
		return result, userError("a deferred FOREIGN KEY constraint failed") // Commit would fail, too late
	} else if b.current.changesQueryPlans {
		err = b.writer.Exec(reloadSchema)
	}
	return result, err
}

// redo restarts the transaction, and repeats the batch's successful commands. It is needed when a failed command cannot
// be undone alone, for example after INSERT OR ROLLBACK.
func (b batch) redo() error {
	err := cmp.Or(b.Rollback(), b.writer.Exec(reloadSchema), b.writer.execInternal("BEGIN IMMEDIATE"))
	for i := 0; i < len(b.succeeded) && err == nil; i++ {
		_, err = b.run(b.succeeded[i])
	}
	return err
}

func (b batch) Commit(r replica.Receipt) error {
	if r.Obsolete != b.obsolete {
		if err := b.writer.execInternal("DELETE FROM replica_receipts WHERE idx < ?", int64(r.Obsolete)); err != nil {
			return err
		}
	}
	if err := b.writer.execInternal("REPLACE INTO replica_receipts VALUES(?, ?)", int64(r.Index), r.Data); err != nil {
		return err
	}
	b.obsolete = r.Obsolete
	return b.writer.execInternal("COMMIT")
}

func (b batch) Rollback() error {
	if b.writer.GetAutocommit() {
		return nil
	}
	return b.writer.execInternal("ROLLBACK")
}
