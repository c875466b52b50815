package database

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"paxos/replica"
	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

const createTables = `
	CREATE TABLE IF NOT EXISTS parents(id INTEGER PRIMARY KEY AUTOINCREMENT, made DEFAULT CURRENT_TIMESTAMP, salt);
	CREATE TABLE IF NOT EXISTS children(parent REFERENCES parents DEFERRABLE INITIALLY DEFERRED);`

func commandOf(sql string, args ...any) []byte {
	data, _ := Statement{SQL: sql, Args: args}.Command()
	return data
}

func TestDatabaseSurvivesSimulation(t *testing.T) {
	for _, maxBatch := range []int{1, 0} {
		replicatest.SimulateDisk(t, replicatest.DiskSimulation[*DB]{
			Open: func(dir string) (*DB, error) { return Open(dir, maxBatch) },
			Command: func(r *rand.Rand) []byte {
				return [][]byte{
					SetClock(time.UnixMilli(r.Int64N(1e12))),
					commandOf(createTables +
						"INSERT INTO parents(salt) VALUES(random() || hex(randomblob(2))) RETURNING *"),
					commandOf(createTables+"INSERT OR ROLLBACK INTO parents(id) VALUES(?)", r.IntN(3)),
					commandOf(createTables+"INSERT INTO children VALUES(?)", r.IntN(6)),
				}[r.IntN(4)]
			},
			State: func(db *DB) any {
				const all = "SELECT *, (SELECT total(parent) FROM children) FROM parents"
				result, err := db.Query(t.Context(), Statement{SQL: all})
				return fmt.Sprint(result, err)
			},
			Commands: 20,
			Seeds:    1,
		})
	}
}

func open(t *testing.T) *DB {
	db, err := Open(filepath.Join(t.TempDir(), "a b?#%"), 0)
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, db.Close()) })
	return db
}

// applyAll applies commands in one batch, a second apart.
func applyAll(t *testing.T, db *DB, commands ...[]byte) (results []string) {
	t.Helper()
	b, err := db.Begin()
	testutil.Must(t, err)
	for i, command := range commands {
		result, err := b.Apply(uint64(i+1), time.Duration(i)*time.Second, command)
		if err != nil || !json.Valid(result) {
			t.Fatalf("%s: %s, %v", command, result, err)
		}
		results = append(results, string(result))
	}
	testutil.Must(t, b.Commit(replica.Receipt{Index: 1, Data: []byte{1}}))
	return results
}

func query(t *testing.T, db *DB, sql string) string {
	t.Helper()
	result, err := db.Query(t.Context(), Statement{SQL: sql})
	testutil.Must(t, err)
	return fmt.Sprint(result.Rows, result.Error)
}

func TestFailedStatementDoesNotAffectItsBatch(t *testing.T) {
	db := open(t)
	applyAll(t, db, SetClock(time.Unix(0, 1e6)), commandOf(createTables+"INSERT INTO parents(id) VALUES(1)"))
	succeeded := 0
	for sql, want := range map[string]string{
		"INSERT OR ROLLBACK INTO parents(id) VALUES(1)":               "UNIQUE",
		"INSERT OR FAIL INTO parents(id) VALUES(2), (1)":              "UNIQUE",
		"INSERT INTO children VALUES(7)":                              "deferred FOREIGN KEY",
		"INSERT INTO parents(id) VALUES(9223372036854775807), (NULL)": "largest rowid",
		"INSERT INTO children(rowid) VALUES(9223372036854775807)":     "largest rowid",
		"SELECT * FROM sqlite_master":                                 "reserved",
		"EXPLAIN SELECT * FROM parents":                               "differs by replica",
		"SELECT 1" + strings.Repeat(" UNION ALL SELECT 1", 400):       "too many terms",
		"SELECT 1" + strings.Repeat("+1", 900):                        "too large",
		"COMMIT":                                                      "not authorized",
		"RELEASE command":                                             "not authorized",
		"PRAGMA foreign_keys=OFF":                                     "not authorized",
		"ATTACH 'other.db' AS other":                                  "not authorized",
		"CREATE TEMP TABLE t(a)":                                      "not authorized",
		"VACUUM":                                                      "within a transaction",
		"DELETE FROM Replica_Receipts":                                "reserved",
		"SELECT changes()":                                            "differs by replica",
		"SELECT date('now', 'LocalTime')":                             "differs by replica",
		"SELECT zeroblob(1e9)":                                        "too big",
		"SELECT zeroblob(1e6)":                                        "add a LIMIT",
		"SELECT ?":                                                    "1 parameters, and 0 arguments",
		"SELEKT":                                                      "syntax error",
	} {
		good, bad := commandOf("INSERT INTO children VALUES(1)"), commandOf("INSERT INTO children VALUES(1);"+sql)
		results := applyAll(t, db, bad, good, bad, good)
		if succeeded += 2; !strings.Contains(results[0], want) || results[2] != results[0] {
			t.Errorf("%s: %q, want %q", sql, results, want)
		}
		if got := query(t, db, "SELECT count(*), (SELECT count(*) FROM parents) FROM children"); got != fmt.Sprint("[[",
			succeeded, " 1]]") {
			t.Fatalf("after %s, the counts are %s", sql, got)
		}
	}
}

func TestTableIsRebuiltWithoutForeignKeys(t *testing.T) {
	db := open(t)
	rebuild, _ := Statement{SQL: "ALTER TABLE a RENAME TO old; CREATE TABLE a(id INTEGER PRIMARY KEY); DROP TABLE old",
		NoForeignKeys: true}.Command()
	applyAll(t, db, commandOf("CREATE TABLE a(id INTEGER PRIMARY KEY);"+
		"CREATE TABLE b(a REFERENCES a ON DELETE CASCADE); INSERT INTO a VALUES(1); INSERT INTO b VALUES(1)"), rebuild)
	if got := query(t, db, "SELECT count(*) FROM b") + query(t, db, "SELECT count(*) FROM a"); got != "[[1]][[0]]" {
		t.Errorf("row counts of b and a = %s, want 1 and 0", got)
	}
}

func TestWritesSeeTheDatabasesClock(t *testing.T) {
	got := applyAll(t, open(t), commandOf("SELECT date()"), SetClock(time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)),
		commandOf("SELECT current_timestamp, strftime('%S'), date('NOW', '+1 day'), date(2451545), 1e999, ?", 1<<62+1))
	const want = `[["2030-01-02 03:04:06","06","2030-01-03","2000-01-01","+Inf",4611686018427387905]]`
	if !strings.Contains(got[0], "not set yet") || !strings.Contains(got[2], want) {
		t.Errorf("results = %q, want an error before the clock is set, and then %s", got, want)
	}
}

func TestQueryOnlyReadsAndEndsWithItsContext(t *testing.T) {
	db, other := open(t), filepath.Join(t.TempDir(), "other.db")
	for sql, want := range map[string]string{
		"CREATE TABLE t(a)": "readonly", "VACUUM INTO '" + other + "'": "transaction", "SELECT 1; -- one": "[[1]]",
	} {
		if got := query(t, db, sql); !strings.Contains(got, want) {
			t.Errorf("%s = %s, want %s", sql, got, want)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	const endless = "WITH n(i) AS (VALUES(1) UNION ALL SELECT i FROM n) SELECT max(i) FROM n"
	if _, err := db.Query(ctx, Statement{SQL: endless}); err == nil {
		t.Error("an endless query has a result")
	}
	query(t, db, "SELECT 1")
}

func TestRestoreTakesAnyDatabaseFile(t *testing.T) {
	db := open(t)
	for i, settings := range []string{"PRAGMA page_size=1024", "PRAGMA page_size=8192; PRAGMA journal_mode=WAL", ""} {
		path := filepath.Join(t.TempDir(), "old.db")
		old, err := sqlite3.Open(path)
		testutil.Must(t, err)
		testutil.Must(t, old.Exec(fmt.Sprintf("%s; CREATE TABLE t AS SELECT %d", settings, i)), old.Close())
		data, err := os.ReadFile(path)
		testutil.Must(t, err, db.Restore(bytes.NewReader(data)))
		if isEmpty, err := db.IsEmpty(); isEmpty || err != nil ||
			query(t, db, "SELECT * FROM t") != fmt.Sprint("[[", i, "]]") {
			t.Errorf("%q: %s, %v", settings, query(t, db, "SELECT * FROM t"), err)
		}
	}
	if err := db.Restore(strings.NewReader(strings.Repeat("text", 2000))); err == nil ||
		query(t, db, "SELECT * FROM t") != "[[2]]" {
		t.Errorf("Restore of a text file = %v, want an error and unchanged data", err)
	}
}
