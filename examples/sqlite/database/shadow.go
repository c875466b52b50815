package database

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
)

// An index, a generated column or a CHECK must not depend on the current time. SQLite's own date functions refuse 'now'
// in these places, even if the word comes from a row. But the writing connection replaces those functions
// (functions.go), and SQLite does not tell a replacement where it is called.
//
// So a shadow is an empty copy of one table with its indexes, in a connection that has SQLite's own date functions.
// Each new row is also inserted into the shadow, to see whether SQLite refuses it.
type shadow struct {
	conn    *conn
	schema  string
	insert  string
	columns []int // the numbers of the columns that are not generated
}

// shadows caches the shadows by table. Each holds a connection.
type shadows map[string]*shadow

const maxShadows = 64

// replacedCall matches SQL that may call one of the replaced functions. Only a table with such SQL needs a shadow.
var replacedCall = regexp.MustCompile(`(?i)\bcurrent_(date|time)|\b(date|time|datetime|julianday|unixepoch|strftime|` +
	`timediff|random|randomblob|changes|total_changes|sqlite_version|sqlite_source_id|` +
	strings.Join(inexactFunctions, "|") + `)\W*(\(|/\*|--)`)

// get returns the shadow of a table as it is now, or nil if it needs none. It returns an error if SQLite would refuse
// the table or one of its indexes.
func (all shadows) get(writer *conn, table string) (*shadow, error) {
	rows, err := writer.queryInternal(
		`SELECT group_concat(sql, char(10) || ';' ORDER BY type DESC, name) FROM sqlite_schema
		WHERE tbl_name = ? AND type IN ('table', 'index')`, table)
	if err != nil {
		return nil, err
	}
	schema, _ := rows[0][0].(string)
	if s := all[table]; s != nil && s.schema == schema {
		return s, nil
	} else if !replacedCall.MatchString(schema) {
		return nil, nil
	} else if s != nil {
		delete(all, table)
		if err := s.conn.close(); err != nil {
			return nil, err
		}
	}
	s := &shadow{schema: schema}
	all[table] = s // so that a panic does not leak it
	if err := s.open(table); err != nil {
		delete(all, table)
		return nil, errors.Join(err, s.conn.close())
	}
	return s, nil
}

func (all shadows) close() (err error) {
	for _, s := range all {
		err = errors.Join(err, abandon(s.conn.Conn)) // it has no file, and may have panicked
	}
	clear(all)
	return err
}

func (s *shadow) open(table string) (err error) {
	if s.conn, err = openConn(":memory:", sqlite3.OPEN_READWRITE); err != nil {
		return err
	}
	_, err = s.conn.Config(sqlite3.DBCONFIG_DQS_DDL, true) // an imported schema may have strings in double quotes
	if err = errors.Join(err, s.conn.AnyCollationNeeded()); err != nil {
		return err
	}
	if err := s.conn.Exec("PRAGMA foreign_keys=OFF;" + s.schema); err != nil {
		return err
	}
	columns, err := s.conn.queryInternal("SELECT cid FROM pragma_table_xinfo(?) WHERE NOT hidden", table)
	for _, column := range columns {
		s.columns = append(s.columns, int(column[0].(int64)))
	}
	s.insert = fmt.Sprintf("INSERT INTO %s VALUES(%s)", sqlite3.QuoteIdentifier(table), placeholders(len(columns)))
	// A CHECK may call these functions, whose results would differ by replica.
	for _, name := range slices.Concat(inexactFunctions,
		[]string{"random", "randomblob", "current_date", "current_time", "current_timestamp"}) {
		err = errors.Join(err, s.conn.CreateFunction(name, -1, sqlite3.DETERMINISTIC|sqlite3.INNOCUOUS,
			func(c sqlite3.Context, _ ...sqlite3.Value) { c.ResultNull() }))
	}
	return err
}

// check returns SQLite's error if the new row makes the table depend on the time.
func (s *shadow) check(row sqlite3.PreUpdateData) error {
	args := make([]any, len(s.columns))
	for i, column := range s.columns {
		value, err := row.New(column)
		if err != nil {
			return err
		}
		args[i] = goValue(value)
	}
	if err := s.conn.execInternal("BEGIN"); err != nil {
		return err
	}
	err := s.conn.execInternal(s.insert, args...)
	if isUserError(err) && !strings.Contains(err.Error(), "non-deterministic use") {
		err = nil // the writer reports all other errors
	}
	if !s.conn.GetAutocommit() {
		err = errors.Join(err, s.conn.execInternal("ROLLBACK"))
	}
	return err
}
