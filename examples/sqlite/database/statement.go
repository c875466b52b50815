package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"
)

const (
	maxValueBytes  = 16 << 20
	maxResultBytes = 512 << 10 // its JSON then fits into a replica's result
)

// depthLimits keep SQLite within the driver's small stack, beyond which it panics.
var depthLimits = map[sqlite3.LimitCategory]int{
	sqlite3.LIMIT_COMPOUND_SELECT: 100, sqlite3.LIMIT_EXPR_DEPTH: 100, sqlite3.LIMIT_PARSER_DEPTH: 100,
	sqlite3.LIMIT_TRIGGER_DEPTH: 20}

// reservedTables are the tables that belong to this package, or that differ by replica.
var reservedTables = []string{"replica_receipts", "replica_clock", "sqlite_schema", "sqlite_master", "sqlite_stat"}

// skipBadSchema lets a connection with SQLite's own functions open a database with an index on CURRENT_TIMESTAMP, which
// a command of an earlier release may have created.
const skipBadSchema = "PRAGMA writable_schema=ON;"

// conn is a connection that one goroutine uses at a time.
type conn struct {
	*sqlite3.Conn
	prepared  map[string]*sqlite3.Stmt // see queryInternal
	isWriter  bool                     // it applies commands, and so must behave alike at all replicas
	inUserSQL bool                     // a user's statement is running
	// hasPanicked is true once the driver has panicked. Only close may then be called.
	hasPanicked bool
}

func openConn(path string, flags sqlite3.OpenFlag) (*conn, error) {
	opened, err := sqlite3.OpenFlags(path, flags)
	if err != nil {
		return nil, err
	}
	return newConn(opened)
}

func newConn(opened *sqlite3.Conn) (*conn, error) {
	c := &conn{Conn: opened, prepared: map[string]*sqlite3.Stmt{}}
	c.Limit(sqlite3.LIMIT_LENGTH, maxValueBytes)
	for limit, depth := range depthLimits {
		c.Limit(limit, depth)
	}
	return c, errors.Join(c.BusyTimeout(time.Minute), c.SetAuthorizer(c.authorize))
}

func (c *conn) close() (err error) {
	if c == nil {
		return nil
	} else if c.hasPanicked {
		return abandon(c.Conn)
	}
	for _, stmt := range c.prepared {
		err = errors.Join(err, stmt.Close())
	}
	return errors.Join(err, c.Close())
}

// authorize stops a user's SQL from controlling the transaction, opening other files, or creating state that only one
// connection would have, such as temporary tables and most pragmas. This package's own statements may do all that.
func (c *conn) authorize(action sqlite3.AuthorizerActionCode, name, value, schema,
	_ string) sqlite3.AuthorizerReturnCode {
	isAllowed := true
	switch action {
	case sqlite3.AUTH_TRANSACTION, sqlite3.AUTH_SAVEPOINT, sqlite3.AUTH_ATTACH:
		isAllowed = false
	case sqlite3.AUTH_INSERT:
		isAllowed = schema != "temp"
	case sqlite3.AUTH_PRAGMA:
		isAllowed = slices.Contains([]string{"table_info", "index_list", "foreign_key_list", "quick_check"},
			strings.ToLower(name)) || !c.isWriter && value == ""
	}
	if isAllowed || !c.inUserSQL {
		return sqlite3.AUTH_OK
	}
	return sqlite3.AUTH_DENY
}

// queryInternal runs one of this package's own statements, which it keeps prepared, and returns the rows.
func (c *conn) queryInternal(sql string, args ...any) (rows [][]any, err error) {
	defer c.SetInterrupt(c.SetInterrupt(context.Background())) // not counted against the user's limit
	stmt := c.prepared[sql]
	if stmt == nil {
		if stmt, _, err = c.Prepare(sql); err != nil {
			return nil, err
		}
		c.prepared[sql] = stmt
	}
	defer func() { _ = stmt.ClearBindings() }() // it cannot fail
	return execute(stmt, args, math.MaxInt)
}

func (c *conn) execInternal(sql string, args ...any) error {
	_, err := c.queryInternal(sql, args...)
	return err
}

// userError is an error in a user's statement that this package detects, and SQLite does not.
type userError string

func (e userError) Error() string { return string(e) }

// isUserError reports whether the statement caused err, so that every replica gets the same error. Any other error
// comes from this host's disk or memory.
func isUserError(err error) bool {
	var code sqlite3.ErrorCode
	return errors.As(err, new(userError)) || errors.As(err, &code) && (slices.Contains([]sqlite3.ErrorCode{
		sqlite3.ERROR, sqlite3.CONSTRAINT, sqlite3.MISMATCH, sqlite3.TOOBIG, sqlite3.RANGE, sqlite3.AUTH}, code) ||
		code == sqlite3.FULL) // AUTOINCREMENT has run out of numbers: see writerVFS
}

// runUserSQL prepares the statements in s.SQL one after the other, and calls run with each statement and its share of
// s.Args. The result has the rows of the last statement.
func (c *conn) runUserSQL(s Statement, run func(*sqlite3.Stmt, []any) ([][]any, error)) (result Result, err error) {
	defer c.recoverPanic(&err)
	lower := strings.ToLower(s.SQL)
	for _, table := range reservedTables {
		if c.isWriter && strings.Contains(lower, table) {
			return result, userError(table + " is reserved: only a query may name it")
		}
	}
	c.inUserSQL = true
	defer func() { c.inUserSQL = false }()
	c.SetLastInsertRowID(0)
	changes := c.TotalChanges()
	for s.SQL != "" {
		stmt, rest, err := c.Prepare(s.SQL)
		if errors.Is(err, sqlite3.AUTH) {
			return result, fmt.Errorf("%w: a request is one transaction, so leave out BEGIN, COMMIT, savepoints, "+
				"ATTACH, temporary objects and pragmas", err)
		} else if err != nil {
			return result, err
		} else if stmt == nil {
			break // only comments are left
		}
		n := min(stmt.BindCount(), len(s.Args))
		result.Rows, err = run(stmt, s.Args[:n])
		result.Columns, s = make([]string, stmt.ColumnCount()), Statement{SQL: rest, Args: s.Args[n:]}
		for i := range result.Columns {
			result.Columns[i] = stmt.ColumnName(i)
		}
		if _ = stmt.Close(); err != nil { // Close repeats the error
			return result, err
		} else if c.isWriter && slices.Contains(result.Columns, "opcode") && result.Columns[0] == "addr" {
			return result, userError("EXPLAIN differs by replica: only a query may use it")
		}
	}
	if len(s.Args) > 0 {
		return result, userError(fmt.Sprintf("%d arguments have no parameter", len(s.Args)))
	}
	result.Changes, result.LastInsertID = c.TotalChanges()-changes, c.LastInsertRowID()
	return result, nil
}

// executeUserStatement executes a user's statement. The names of its columns count towards maxResultBytes.
func executeUserStatement(stmt *sqlite3.Stmt, args []any) ([][]any, error) {
	bytesLeft := maxResultBytes
	for i := range stmt.ColumnCount() {
		if bytesLeft -= len(stmt.ColumnName(i)); bytesLeft < 0 {
			return nil, userError(fmt.Sprintf("the names of the columns have more than %d bytes", maxResultBytes))
		}
	}
	return execute(stmt, args, bytesLeft)
}

// execute returns the rows of a statement, or an error if they have more than maxBytes bytes.
func execute(stmt *sqlite3.Stmt, args []any, maxBytes int) (rows [][]any, _ error) {
	defer func() { _ = stmt.Reset() }() // Reset only repeats the error
	if len(args) != stmt.BindCount() {
		return nil, userError(fmt.Sprintf("a statement has %d parameters, and %d arguments", stmt.BindCount(),
			len(args)))
	}
	for i, arg := range args {
		if err := bind(stmt, i+1, arg); err != nil {
			return nil, err
		}
	}
	for stmt.Step() {
		row, bytes, err := readRow(stmt)
		if maxBytes -= bytes; err == nil && maxBytes < 0 {
			err = userError(fmt.Sprintf("the rows have more than %d bytes: add a LIMIT", maxResultBytes))
		}
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, stmt.Err()
}

func bind(stmt *sqlite3.Stmt, param int, arg any) error {
	switch v := arg.(type) {
	case nil:
		return stmt.BindNull(param)
	case bool:
		return stmt.BindBool(param, v)
	case int64:
		return stmt.BindInt64(param, v)
	case float64:
		return stmt.BindFloat(param, v)
	case string:
		return stmt.BindText(param, v)
	case []byte:
		return stmt.BindBlob(param, v)
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return stmt.BindInt64(param, n)
		}
		f, _ := v.Float64() // too large a number is infinite, as in SQL
		return stmt.BindFloat(param, f)
	}
	return userError("an argument must be a string, a number, a boolean or null")
}

// readRow returns the current row as values that JSON can encode, and their approximate size.
func readRow(stmt *sqlite3.Stmt) (row []any, bytes int, _ error) {
	row = make([]any, stmt.ColumnCount())
	err := stmt.Columns(row...)
	for i, value := range row {
		switch bytes += 8; v := value.(type) {
		case string:
			bytes += len(v)
		case []byte:
			if bytes += len(v); v == nil {
				row[i] = []byte{} // JSON would write null
			}
		case float64:
			if math.IsInf(v, 0) {
				row[i] = fmt.Sprint(v)
			}
		}
	}
	return row, bytes, err
}

// Query runs statements that only read, in one transaction, until ctx ends. Call it within the replica's Read or
// ReadStale. Any number of goroutines may do that at once.
func (db *DB) Query(ctx context.Context, s Statement) (result Result, err error) {
	c, err := db.beginRead()
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, db.endRead(c)) }()
	defer c.SetInterrupt(c.SetInterrupt(ctx))
	if result, err = c.runUserSQL(s, executeUserStatement); errors.Is(err, sqlite3.READONLY) || isUserError(err) {
		return Result{Error: err.Error()}, nil
	}
	return result, err
}

// beginRead returns a connection that sees the batches that are committed now.
func (db *DB) beginRead() (c *conn, err error) {
	select {
	case c = <-db.readers:
	default:
		if c, err = openConn(db.path(), sqlite3.OPEN_READONLY); err == nil {
			err = c.Exec(skipBadSchema)
		}
	}
	if err == nil {
		err = c.Exec("BEGIN; SELECT 1 FROM replica_clock")
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// endRead ends the transaction of beginRead. It keeps the connection for reuse, or closes it if it is unusable or
// enough are kept.
func (db *DB) endRead(c *conn) error {
	if !c.hasPanicked && (c.GetAutocommit() || c.Exec("ROLLBACK") == nil) {
		select {
		case db.readers <- c:
			return nil
		default:
		}
	}
	return c.close()
}
