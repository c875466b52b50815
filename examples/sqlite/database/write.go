package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
)

// These rules make a write have the same result at all replicas. They apply in full only to strict commands
// (command.IsStrict). A command that an earlier release proposed is not strict, and must keep its old result.

const (
	// maxSteps bounds the instructions of SQLite's virtual machine in a command. A timeout would differ by replica.
	maxSteps = 250_000_000
	// legacyStepFactor multiplies maxSteps for a command of an earlier release (see command.IsStrict), which had no
	// bound when it was proposed.
	legacyStepFactor = 8
	// stepsPerCheck is the interval at which the driver asks for the error of a connection's context.
	stepsPerCheck = 1000
)

// stepBudget is a context that ends after a number of checks, which are calls of Err. Each row of a result costs a
// check too.
type stepBudget struct {
	context.Context
	checks int
}

func (b *stepBudget) Err() error {
	if b.checks--; b.checks < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// effects records what one statement does, while the writer (the connection that applies commands) prepares and
// executes it. A shadow is an empty copy of a table, in which SQLite's own date functions reveal whether an index or a
// constraint depends on the current time (shadow.go).
type effects struct {
	definedTable string // it creates or alters this table, or creates an index on it
	droppedTable string
	buildsIndex  bool
	readsClock   bool
	checksRows   bool               // new rows must be tried in the shadows of their tables
	shadows      map[string]*shadow // by table; nil for a table that needs none
	err          error              // of checkRow, which cannot return it
}

// authorize is the writer's authorizer: SQLite calls it for each action of a statement that it prepares. It records the
// statement's effects, and leaves most decisions to conn.authorize.
func (db *DB) authorize(action sqlite3.AuthorizerActionCode, name, value, schema,
	inner string) sqlite3.AuthorizerReturnCode {
	if !db.writer.inUserSQL || !db.current.IsStrict {
		return db.writer.authorize(action, name, value, schema, inner)
	}
	switch action {
	case sqlite3.AUTH_CREATE_TABLE:
		if !strings.HasPrefix(name, "sqlite_") {
			db.effects.definedTable = name
		}
	case sqlite3.AUTH_ALTER_TABLE:
		db.effects.definedTable = value
	case sqlite3.AUTH_CREATE_INDEX:
		db.effects.definedTable, db.current.changesQueryPlans = value, true
	case sqlite3.AUTH_REINDEX:
		db.effects.buildsIndex = true
	case sqlite3.AUTH_DROP_TABLE:
		db.effects.droppedTable = name
	case sqlite3.AUTH_DROP_INDEX, sqlite3.AUTH_ANALYZE:
		db.current.changesQueryPlans = true
	case sqlite3.AUTH_READ: // an imported view or trigger may name a reserved table
		if inner != "" && slices.ContainsFunc(reservedTables,
			func(r string) bool { return strings.HasPrefix(name, r) }) {
			return sqlite3.AUTH_DENY
		}
	}
	return db.writer.authorize(action, name, value, schema, inner)
}

// noteRowid records that the command has written the largest possible rowid. After that rowid, SQLite would pick rowids
// at random.
func (db *DB) noteRowid(op sqlite3.AuthorizerActionCode, _, _ string, rowid int64) {
	if rowid == math.MaxInt64 && op != sqlite3.AUTH_DELETE {
		db.current.usedMaxRowid = true
	}
}

// noteClockRead is called when a function reads the clock. In a strict command, it has checkRow try the statement's new
// rows, because the call may come from an index. CURRENT_TIMESTAMP and similar keywords need no check of rows, because
// SQLite refuses them in an index when it is created.
func (db *DB) noteClockRead(function string) {
	db.effects.readsClock = true
	if db.current.IsStrict && !strings.HasPrefix(function, "current_") {
		db.effects.checksRows = true
		db.writer.PreUpdateHook(db.checkRow)
	}
}

// write runs the statements of the current command.
func (db *DB) write() (Result, error) {
	steps := db.maxSteps
	if !db.current.IsStrict {
		steps *= legacyStepFactor
	} else if strings.Contains(db.current.SQL, "\x00") {
		return Result{}, userError("the SQL has a NUL, at which SQLite would stop reading")
	}
	budget := &stepBudget{context.Background(), steps / stepsPerCheck}
	if len(db.shadows) > maxShadows {
		if err := db.shadows.close(); err != nil {
			return Result{}, err
		}
	}
	db.effects = effects{}
	result, err := db.writer.runUserSQL(db.current.Statement, func(stmt *sqlite3.Stmt, args []any) ([][]any, error) {
		defer func() { db.effects = effects{} }()
		// Only the execution counts: whether Prepare reads the schema differs by replica.
		defer db.writer.SetInterrupt(db.writer.SetInterrupt(budget))
		return db.executeWrite(stmt, args)
	})
	if errors.Is(err, sqlite3.INTERRUPT) {
		err = userError(fmt.Sprintf("the request takes more than %d steps: split it", steps))
	}
	return result, err
}

// executeWrite executes one prepared statement, and then checks the effects that were recorded for it.
func (db *DB) executeWrite(stmt *sqlite3.Stmt, args []any) (rows [][]any, err error) {
	e := &db.effects
	if e.droppedTable != "" {
		db.writer.PreUpdateHook(db.checkRow)
	}
	if db.current.IsStrict {
		rows, err = executeUserStatement(stmt, args)
	} else {
		rows, err = execute(stmt, args, maxResultBytes)
		nullEmptyBlobs(rows)
	}
	db.writer.PreUpdateHook(nil) // it slows every write down
	switch {
	case errors.Is(err, sqlite3.CORRUPT) && db.isTimeIndexCorruption(err):
		db.current.hasBadIndex = true
		return nil, userError("an index of this table depends on the time, and is out of date: drop the index")
	case err != nil && !isUserError(err) && !errors.Is(err, sqlite3.INTERRUPT):
		return nil, err
	case err != nil || e.err != nil:
		return nil, cmp.Or(e.err, err)
	case e.buildsIndex && e.readsClock:
		return nil, userError("non-deterministic use of the current time in an index")
	case e.definedTable != "":
		_, err = db.shadows.get(db.writer, e.definedTable)
	}
	return rows, err
}

// isTimeIndexCorruption reports whether a corruption error comes from an index on the current time, in which case all
// replicas get it. Only a command that is not strict can fill such an index.
func (db *DB) isTimeIndexCorruption(corruption error) bool {
	if errors.Is(corruption, sqlite3.CORRUPT_INDEX) && db.effects.readsClock {
		return true
	}
	rows, _ := db.writer.queryInternal(`SELECT 1 FROM sqlite_schema WHERE type = 'index' AND
		lower(sql) REGEXP '''now''|\bcurrent_(date|time|timestamp)\b|(date|time|julianday|unixepoch) *\( *\)'`)
	return len(rows) > 0 // if the query fails, the disk is to blame
}

// nullEmptyBlobs replaces empty blobs with nil, as earlier releases did. Replicas compare results, so an old command
// must keep its old result.
func nullEmptyBlobs(rows [][]any) {
	for _, row := range rows {
		for i, value := range row {
			if blob, ok := value.([]byte); ok && len(blob) == 0 {
				row[i] = nil
			}
		}
	}
}

// checkRow is called before a row changes, in a statement that drops a table or has read the clock. It records an error
// in db.effects if the drop would change another table, or if the table's shadow refuses the new row.
func (db *DB) checkRow(row sqlite3.PreUpdateData) {
	e := &db.effects
	switch {
	case e.err != nil || strings.HasPrefix(row.Table, "sqlite_"):
	case e.droppedTable != "" && row.Table != e.droppedTable:
		e.err = userError(fmt.Sprintf(`DROP TABLE %s would change rows of %s: send "no_foreign_keys": true to keep `+
			"them, or delete them first", e.droppedTable, row.Table))
	case e.checksRows && row.Op != sqlite3.AUTH_DELETE:
		s, ok := e.shadows[row.Table]
		if !ok {
			s, e.err = db.shadows.get(db.writer, row.Table)
			if e.shadows == nil {
				e.shadows = map[string]*shadow{}
			}
			e.shadows[row.Table] = s
		}
		if s != nil {
			e.err = s.check(row)
		}
	}
}
