package database

import (
	"errors"
	"fmt"
	"io"
	"math"
	"net/url"
	"os"
	"path/filepath"

	"github.com/ncruces/go-sqlite3"

	"paxos/replica"
)

// scratchDir returns the directory for the temporary database copies that snapshots need.
func (db *DB) scratchDir() string { return filepath.Join(db.dir, "sql.tmp") }

// withCopy calls f with an empty file, and removes the file.
func (db *DB) withCopy(f func(*os.File) error) error {
	if err := os.MkdirAll(db.scratchDir(), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(db.scratchDir(), "")
	if err != nil {
		return err
	}
	return errors.Join(f(file), file.Close(), os.Remove(file.Name()))
}

// view is a read transaction. Its WriteTo writes a database file.
type view struct {
	db     *DB
	reader *conn
}

// Freeze implements replica.DiskMachine.
func (db *DB) Freeze() (replica.View, error) {
	c, err := db.beginRead()
	return view{db, c}, err
}

func (v view) Close() error { return v.db.endRead(v.reader) }

func (v view) WriteTo(w io.Writer) (n int64, err error) {
	err = v.db.withCopy(func(file *os.File) error {
		if err = v.reader.Backup("main", tempCopyURI(file)); err == nil {
			n, err = io.Copy(w, file)
		}
		return err
	})
	return n, err
}

// Restore takes any SQLite database. It copies the pages in one transaction, so it is atomic, and views may stay open.
func (db *DB) Restore(r io.Reader) error {
	return db.withCopy(func(file *os.File) error {
		if _, err := io.Copy(file, r); err != nil {
			return err
		}
		if err := db.prepareCopy(file.Name()); err != nil {
			return err
		}
		if err := db.writer.Restore("main", tempCopyURI(file)); err != nil {
			return err
		}
		return db.Sync()
	})
}

// prepareCopy converts a database to the writer's page size, and creates this package's tables. It deletes the
// receipts, which are another replica's.
func (db *DB) prepareCopy(path string) (err error) {
	c, err := openConn(path, sqlite3.OPEN_READWRITE)
	defer func() { err = errors.Join(err, c.close()) }()
	if err != nil {
		return err
	}
	err = c.Exec(skipBadSchema + "PRAGMA synchronous=OFF; PRAGMA journal_mode=OFF;" +
		"DROP TABLE IF EXISTS replica_receipts;" + schema)
	if err != nil {
		return err
	}
	actual, err := c.queryInternal("PRAGMA page_size")
	wanted, wantedErr := db.writer.queryInternal("PRAGMA page_size")
	if err = errors.Join(err, wantedErr); err != nil || actual[0][0] == wanted[0][0] {
		return err
	}
	return c.Exec(fmt.Sprintf("PRAGMA page_size=%d; VACUUM", wanted[0][0]))
}

// CheckFile returns an error if writes to the database at path could stop the replicas, or make them differ.
func CheckFile(path string) (err error) {
	c, err := openConn(fileURI(path, "immutable=1"), sqlite3.OPEN_READONLY|sqlite3.OPEN_URI)
	defer func() { err = errors.Join(err, c.close()) }()
	if err != nil {
		return err
	}
	tables, err := c.queryInternal("SELECT name, wr FROM pragma_table_list WHERE schema = 'main' AND type = 'table'")
	if err != nil {
		return err
	}
	for _, table := range tables {
		name := sqlite3.QuoteIdentifier(table[0].(string))
		rows, err := c.queryInternal("PRAGMA integrity_check(" + name + ")")
		if err != nil && !isUserError(err) { // such as an unknown collation, with which writes fail too
			return err
		} else if err == nil && rows[0][0] != "ok" {
			return fmt.Errorf("table %s is damaged: %v", name, rows[0][0])
		} else if table[1] != int64(0) {
			continue // WITHOUT ROWID
		}
		if rows, err = c.queryInternal("SELECT max(_rowid_) FROM " + name); err != nil && !isUserError(err) {
			return err
		} else if err == nil && rows[0][0] == int64(math.MaxInt64) {
			return fmt.Errorf("table %s has the largest rowid, after which each replica would draw its own", name)
		}
	}
	return nil
}

func fileURI(path, query string) string {
	return "file:" + (&url.URL{Path: filepath.Clean(path)}).EscapedPath() + "?" + query
}

// tempCopyURI returns the URI that opens a temporary copy without syncs. Like skipBadSchema, it sets writable_schema,
// so that SQLite tolerates an index that it would otherwise refuse.
func tempCopyURI(file *os.File) string {
	return fileURI(file.Name(), "_pragma=writable_schema(ON)&_pragma=synchronous(OFF)")
}
