package database

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"
)

// dateFunctions maps each date function to the index of its time argument. If a call omits that argument, SQLite uses
// the current time.
var dateFunctions = map[string]int{"date": 0, "time": 0, "datetime": 0, "julianday": 0, "unixepoch": 0, "strftime": 1,
	"timediff": 1, "current_date": 0, "current_time": 0, "current_timestamp": 0}

// maxDateArgs bounds the arguments of a date function. callBuiltin keeps a prepared statement for each number of
// arguments, so it also bounds those statements.
const maxDateArgs = 100

// inexactFunctions are computed by package math, whose last digits differ by processor.
var inexactFunctions = []string{"acos", "acosh", "asin", "asinh", "atan", "atan2", "atanh", "cos", "cosh", "exp", "ln",
	"log", "log10", "log2", "pow", "power", "sin", "sinh", "tan", "tanh"}

// replaceFunctions replaces the non-deterministic SQL functions of the writer, the connection that applies commands,
// with ones that return the same result at all replicas, or fail. That also covers defaults and triggers, which
// rewriting the SQL would miss.
func (db *DB) replaceFunctions() (err error) {
	replace := func(name string, flags sqlite3.FunctionFlag, f func(sqlite3.Context, []sqlite3.Value) error) {
		err = errors.Join(err, db.writer.CreateFunction(name, -1, flags|sqlite3.INNOCUOUS,
			func(c sqlite3.Context, args ...sqlite3.Value) {
				if err := f(c, args); err != nil {
					c.ResultError(err)
				}
			}))
	}
	for _, name := range []string{"changes", "total_changes", "sqlite_version", "sqlite_source_id", "uuid"} {
		refusal := fmt.Errorf("%s() differs by replica", name)
		replace(name, 0, func(sqlite3.Context, []sqlite3.Value) error { return refusal })
	}
	replace("random", 0, func(c sqlite3.Context, _ []sqlite3.Value) error {
		c.ResultInt64(db.newRand().Int64() - db.newRand().Int64())
		return nil
	})
	replace("randomblob", 0, db.randomBlob)
	for name := range dateFunctions {
		replace(name, sqlite3.DETERMINISTIC, func(c sqlite3.Context, args []sqlite3.Value) error {
			return db.date(c, name, args)
		})
	}
	for _, name := range inexactFunctions {
		replace(name, sqlite3.DETERMINISTIC, func(c sqlite3.Context, values []sqlite3.Value) error {
			if db.current.IsStrict { // an earlier release's command is not strict (write.go)
				return fmt.Errorf("%s() differs by processor: only a query may use it", name)
			}
			args := make([]any, len(values))
			for i, v := range values {
				args[i] = goValue(v)
			}
			return db.callBuiltin(c, name, args)
		})
	}
	return err
}

// newRand returns a source that depends only on the command's index and how many sources it has already used. Anyone
// can predict its numbers.
func (db *DB) newRand() *rand.Rand {
	db.current.randomCalls++
	return rand.New(rand.NewPCG(db.current.index, db.current.randomCalls))
}

func (db *DB) randomBlob(c sqlite3.Context, args []sqlite3.Value) error {
	if len(args) != 1 || args[0].Int64() > maxValueBytes {
		return fmt.Errorf("randomblob() takes one size, of at most %d", maxValueBytes)
	}
	blob, rng := make([]byte, max(args[0].Int64(), 1)), db.newRand()
	for i := range blob {
		blob[i] = byte(rng.Uint64())
	}
	c.ResultBlob(blob)
	return nil
}

// date calls SQLite's own function, with the database's time in place of the host's. It first spells out "now" wherever
// SQLite would imply it: for a missing time argument, and for "subsec" or "subsecond" in its place. It then replaces
// each "now" with the database's time.
func (db *DB) date(c sqlite3.Context, name string, values []sqlite3.Value) (err error) {
	args, bytesLeft := make([]any, len(values)), maxValueBytes
	for i, v := range values {
		if bytesLeft -= len(v.RawText()); bytesLeft < 0 || i == maxDateArgs {
			return fmt.Errorf("%s() takes at most %d arguments of %d bytes in all", name, maxDateArgs, maxValueBytes)
		} else if v.Type() != sqlite3.NULL {
			args[i] = v.Text()
		}
	}
	if at := dateFunctions[name]; len(args) == at || len(args) > at && isKeyword(args[at], "subsec", "subsecond") {
		args = slices.Insert(args, at, any("now"))
	}
	if name == "timediff" && len(args) > 0 && isKeyword(args[0], "subsec", "subsecond") {
		args[0] = "now"
	}
	for i := 0; i < len(args) && err == nil; i++ {
		if isKeyword(args[i], "now") {
			db.noteClockRead(name)
			args[i], err = db.now()
		} else if isKeyword(args[i], "localtime", "utc") {
			err = errors.New("the time zone differs by replica")
		}
	}
	if err != nil {
		return err
	}
	return db.callBuiltin(c, strings.TrimPrefix(strings.Replace(name, "timestamp", "datetime", 1), "current_"), args)
}

// callBuiltin sets the result of c to that of SQLite's own function.
func (db *DB) callBuiltin(c sqlite3.Context, name string, args []any) error {
	rows, err := db.builtins.queryInternal(fmt.Sprintf("SELECT %s(%s)", name, placeholders(len(args))), args...)
	if err != nil {
		return err
	}
	switch v := rows[0][0].(type) {
	case string:
		c.ResultText(v)
	case int64:
		c.ResultInt64(v)
	case float64:
		c.ResultFloat(v)
	}
	return nil
}

// placeholders returns n question marks, separated by commas.
func placeholders(n int) string { return strings.TrimPrefix(strings.Repeat(",?", n), ",") }

func goValue(v sqlite3.Value) any {
	switch v.Type() {
	case sqlite3.INTEGER:
		return v.Int64()
	case sqlite3.FLOAT:
		return v.Float()
	case sqlite3.TEXT:
		return v.Text()
	case sqlite3.BLOB:
		return v.Blob([]byte{})
	default:
		return nil
	}
}

// isKeyword reports whether arg is a string that SQLite reads as one of words.
func isKeyword(arg any, words ...string) bool {
	text, _ := arg.(string)
	text, _, _ = strings.Cut(text, "\x00") // where SQLite stops reading
	return slices.Contains(words, strings.ToLower(text))
}

// now returns the database's time. The table replica_clock holds the Unix time at log time 0, in milliseconds.
func (db *DB) now() (string, error) {
	rows, err := db.writer.queryInternal("SELECT zero_ms FROM replica_clock")
	if err != nil || len(rows) == 0 {
		return "", errors.Join(err, errors.New("the database's clock is not set yet: try again"))
	}
	zero, _ := rows[0][0].(int64)
	return time.UnixMilli(zero).Add(db.current.logTime).UTC().Format("2006-01-02 15:04:05.000"), nil
}
