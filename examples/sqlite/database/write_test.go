package database

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

var setClock = SetClock(time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC))

// legacyCommand returns a command as earlier releases proposed it. The newer rules do not apply to such a command.
func legacyCommand(sql string) []byte {
	data, _ := json.Marshal(Statement{SQL: sql})
	return data
}

// checkCommand applies a command in the middle of a batch, and checks that the rest of the batch is unaffected. The
// command's error must contain want; if want is empty, the command must succeed.
func checkCommand(t *testing.T, db *DB, command []byte, want string) {
	t.Helper()
	got := applyAll(t, db, setClock, commandOf("CREATE TABLE marks(a); INSERT INTO marks VALUES(1)"), command,
		commandOf("SELECT count(*) FROM marks"), commandOf("DROP TABLE marks"))
	if strings.Contains(got[2], `"error"`) != (want != "") || !strings.Contains(got[2], want) {
		t.Errorf("%.200s: %.200s, want %q", command, got[2], want)
	}
	if !strings.Contains(got[3], "[[1]]") {
		t.Errorf("%.200s disturbed its batch: the row count is %s, want 1", command, got[3])
	}
}

func TestEmptyBlobIsNotNull(t *testing.T) {
	db := open(t)
	const sql, want = "SELECT x'', NULL", `"rows":[["",null]]`
	got := applyAll(t, db, commandOf(sql), legacyCommand(sql))
	result, err := db.Query(t.Context(), Statement{SQL: sql})
	if err != nil || !strings.Contains(got[0], want) || !bytes.Contains(result.encode(), []byte(want)) {
		t.Errorf("a write returns %s, and a query %s, %v", got[0], result.encode(), err)
	}
	if !strings.Contains(got[1], "[[null,null]]") {
		t.Errorf("an old command has a new result: %s", got[1])
	}
}

// Each case is the SQL that follows "CREATE TABLE t", and a part of the expected error, or "" for success.
func TestSchemaCannotDependOnTheTime(t *testing.T) {
	db := open(t)
	const insert, refused = "; INSERT INTO t(a) VALUES('2031-01-01')", "non-deterministic"
	for _, c := range [][2]string{
		{"(a); CREATE INDEX i ON t(a) WHERE a < datetime('now')" + insert, refused},
		{"(a)" + insert + "; CREATE INDEX i ON t(a) WHERE a < datetime('now')", refused},
		{"(a); CREATE INDEX i ON t(julianday(a) - \"JulianDay\" /* now */ ()) -- a comment\n" + insert, refused},
		{"(a); CREATE INDEX i ON t(a) WHERE a < CURRENT_TIMESTAMP", refused},
		{"(a); CREATE INDEX i ON t(date(a)); INSERT INTO t VALUES('2031-01-01'), ('NOW')", refused},
		{"(a); CREATE INDEX i ON t(date(a))" + insert + "; UPDATE t SET a = 'subsec'", refused},
		{"(v AS (1), b, a PRIMARY KEY) WITHOUT ROWID; CREATE INDEX i ON t(date(a))" + insert +
			"; UPDATE t SET a = 'now'", refused},
		{"(v AS (1), id INTEGER PRIMARY KEY, a); CREATE INDEX i ON t(date(a)); CREATE VIEW v AS SELECT 1;" +
			"CREATE TRIGGER r INSTEAD OF DELETE ON v BEGIN INSERT INTO t(a) VALUES('now'); END; DELETE FROM v",
			refused},
		{"(a, b AS (unixepoch() - unixepoch(a)))" + insert, refused},
		{"(a, b AS (date('now')) STORED)" + insert, refused},
		{"(a); ALTER TABLE t ADD b AS (CURRENT_DATE)", refused},
		{"(a CHECK(a > date('now')))" + insert, refused},
		{"(a CHECK(timediff(a)))", "wrong number of arguments"},
		{"(a); CREATE INDEX i ON t(date(a, 'localtime'))" + insert, "time zone"},
		{"(a); CREATE INDEX i ON t(random())", refused},
		{"(a CHECK(a > CURRENT_DATE), b DEFAULT (date('now')), c DEFAULT x'')" + insert, ""},
		{"(id INTEGER PRIMARY KEY AUTOINCREMENT, v AS (date(a)), a UNIQUE, p REFERENCES t);" +
			"CREATE INDEX i ON t(date(a)); INSERT INTO t(a) VALUES(datetime('now')), (date('now'));" +
			"ALTER TABLE t ADD b DEFAULT 1; UPDATE t SET b = date(); REINDEX; ALTER TABLE t RENAME TO u; DROP TABLE u",
			""},
	} {
		checkCommand(t, db, commandOf("CREATE TABLE t"+c[0]), c[1])
		applyAll(t, db, commandOf("DROP TABLE IF EXISTS t"))
	}
}

func TestIndexOnTheTimeFromAnOldLogCanBeDropped(t *testing.T) {
	for _, now := range []string{"datetime('now')", "CURRENT_TIMESTAMP"} {
		dir := t.TempDir()
		old, err := Open(dir, 0)
		testutil.Must(t, err)
		applyAll(t, old, SetClock(time.Unix(1, 0)),
			legacyCommand("CREATE TABLE t(a); CREATE INDEX i ON t(a) WHERE a < "+
				now+"; INSERT INTO t VALUES('2000-01-01')"))
		testutil.Must(t, old.Close())
		db, err := Open(dir, 0)
		testutil.Must(t, err)
		checkCommand(t, db, legacyCommand("DELETE FROM t WHERE rowid = 1"), "drop the index")

		var file bytes.Buffer
		view, err := db.Freeze()
		testutil.Must(t, err)
		_, err = view.WriteTo(&file)
		other := open(t)
		testutil.Must(t, err, view.Close(), db.Close(), other.Restore(&file))
		if got := query(t, other, "SELECT a FROM t"); got != "[[2000-01-01]]" {
			t.Errorf("%s: %s", now, got)
		}
		checkCommand(t, other, commandOf("DROP INDEX i; DELETE FROM t WHERE rowid = 1"), "")
	}
}

func TestStaleEntryInAnOldIndexFailsOnlyItsCommand(t *testing.T) {
	db := open(t)
	applyAll(t, db, SetClock(time.Unix(1, 0)), legacyCommand(`CREATE TABLE t(a, b);
		CREATE INDEX i ON t(b) WHERE a > datetime('now'); INSERT INTO t VALUES('2000-01-01', 1)`))
	checkCommand(t, db, legacyCommand("DELETE FROM t WHERE rowid = 1"), "")
	checkCommand(t, db, legacyCommand("SELECT a FROM t INDEXED BY i WHERE a > datetime('now')"), "drop the index")
}

func TestWriteSeesNeitherTheProcessorNorTheHostsClock(t *testing.T) {
	db := open(t)
	for _, call := range []string{"exp(1)", "pow(2, 0.3)", "LN(3)", "log(2, 3)", "sin(1)", "atan2(1, 2)"} {
		checkCommand(t, db, commandOf("SELECT "+call), "differs by processor")
		checkCommand(t, db, commandOf("CREATE TABLE t(a, b AS ("+call+")); INSERT INTO t VALUES(1)"),
			"differs by processor")
	}
	got := applyAll(t, db, setClock, commandOf("SELECT timediff('subsec', '2030-01-02'), sqrt(4), mod(7, 4)"),
		legacyCommand("SELECT pow(2, '3'), ln(NULL)"))
	if !strings.Contains(got[1], `[["+0000-00-00 03:04:06.000",2,3]]`) || !strings.Contains(got[2], "[[8,null]]") ||
		query(t, db, "SELECT pow(2, 3)") != "[[8]]" {
		t.Errorf("results = %q, want the database's clock, and pow allowed in old commands and queries", got)
	}
}

func TestWriteBeyondALimitDoesNotAffectItsBatch(t *testing.T) {
	db := open(t)
	db.maxSteps = 100_000
	const endless = "WITH n(i) AS (VALUES(1) UNION ALL SELECT i FROM n) "
	deep := "SELECT json_set('{}', '$" + strings.Repeat(".a", 900) + "', 1)"
	wide := "SELECT zeroblob(16e6)" + strings.Repeat(", zeroblob(16e6)", 20)
	name := strings.Repeat("a", 300_000)
	for _, c := range [][2]string{
		{endless + "SELECT max(i) FROM n", "steps"},
		{endless + "INSERT INTO marks SELECT i FROM n", "steps"},
		{"INSERT INTO marks VALUES(2);" + deep, "nests too deeply"},
		{"INSERT INTO marks VALUES(2);" + wide, "too much memory"},
		{"SELECT *, * FROM (SELECT 1 AS " + name + ") LIMIT 0", "names of the columns"},
		{"SELECT date(a, a) FROM (SELECT zeroblob(1e7) AS a)", "at most"},
		{"DELETE FROM marks\x00 WHERE 0", "NUL"},
		{createTables + "INSERT INTO sqlite_sequence VALUES('parents', 9223372036854775807);" +
			"INSERT INTO parents DEFAULT VALUES", "full"},
		{createTables + "INSERT INTO sqlite_sequence(rowid) VALUES(9223372036854775807)", "largest rowid"},
	} {
		checkCommand(t, db, commandOf(c[0]), c[1])
	}
	checkCommand(t, db, legacyCommand(endless+"SELECT max(i) FROM n"), "steps")
	if got := query(t, db, deep) + query(t, db, "SELECT 1"); !strings.HasSuffix(got, "nests too deeply[[1]]") {
		t.Errorf("queries return %s", got)
	}
}

func TestFailedAnalyzeDoesNotChangeTheOrderOfRows(t *testing.T) {
	db := open(t)
	first := commandOf("SELECT rowid FROM t WHERE a IN (1, 2) AND b IN (1, 2) LIMIT 1")
	got := applyAll(t, db, commandOf(`CREATE TABLE t(a, b, c); CREATE INDEX a ON t(a); CREATE INDEX b ON t(b); ANALYZE;
		INSERT INTO t(a, b) VALUES(1, 2), (2, 1); INSERT INTO t(a, b) SELECT value, 1 FROM generate_series(3, 200)`))
	got = append(got, applyAll(t, db, first, commandOf("ANALYZE; SELEKT"), first)...)
	got = append(got, applyAll(t, db, commandOf("ANALYZE"), first)...)
	if got[3] != got[1] || got[5] == got[1] {
		t.Errorf("results = %q, want another first row only after the successful ANALYZE", got)
	}
}

func TestDropTableDoesNotDeleteOtherTablesRows(t *testing.T) {
	db := open(t)
	checkCommand(t, db, commandOf(`CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO a VALUES(1);
		CREATE TABLE b(a PRIMARY KEY REFERENCES a ON DELETE CASCADE) WITHOUT ROWID; INSERT INTO b VALUES(1)`), "")
	checkCommand(t, db, commandOf("ANALYZE"), "")
	checkCommand(t, db, commandOf("DROP TABLE A"), "no_foreign_keys")
	checkCommand(t, db, commandOf("DELETE FROM b; DROP TABLE A"), "")
}

// importFile returns the path of a database that another program has made.
func importFile(t *testing.T, sql string) string {
	path := filepath.Join(t.TempDir(), "a b?#%.db")
	c, err := openConn(path, 0)
	testutil.Must(t, err)
	testutil.Must(t, c.Exec(sql), c.close())
	return path
}

func TestCheckFileRefusesUnsafeDatabases(t *testing.T) {
	for sql, want := range map[string]string{
		"CREATE TABLE u(a PRIMARY KEY) WITHOUT ROWID; PRAGMA journal_mode=WAL": "<nil>",
		"INSERT INTO t(rowid) VALUES(9223372036854775807)":                     "largest rowid",
		"CREATE INDEX i ON t(a + 1); PRAGMA writable_schema=ON;" +
			"UPDATE sqlite_schema SET sql = replace(sql, '+', '-')": "damaged",
	} {
		err := CheckFile(importFile(t, "CREATE TABLE t(a); INSERT INTO t VALUES(1);"+sql))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", sql, err, want)
		}
	}
}

func TestImportedViewHidesReservedTablesFromWrites(t *testing.T) {
	db := open(t)
	data, err := os.ReadFile(importFile(t, "CREATE VIEW v AS SELECT rootpage FROM sqlite_schema"))
	testutil.Must(t, err, db.Restore(bytes.NewReader(data)))
	checkCommand(t, db, commandOf("SELECT * FROM v"), "prohibited")
}
