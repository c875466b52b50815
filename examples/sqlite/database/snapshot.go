package database

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"

	"github.com/ncruces/go-sqlite3"

	"paxos/replica"
)

// scratch is the directory of the copies that snapshots pass through.
func (db *DB) scratch() string { return filepath.Join(db.dir, "sql.tmp") }

// withCopy calls f with an empty file, and removes the file.
func (db *DB) withCopy(f func(*os.File) error) error {
	if err := os.MkdirAll(db.scratch(), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(db.scratch(), "")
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
		if err = v.reader.Backup("main", uri(file)); err == nil {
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
		if err := db.adapt(file.Name()); err != nil {
			return err
		}
		if err := db.writer.Restore("main", uri(file)); err != nil {
			return err
		}
		return db.Sync()
	})
}

// adapt converts a database to the writer's page size, and creates this package's tables. It deletes the receipts,
// which are another replica's.
func (db *DB) adapt(path string) (err error) {
	c, err := openConn(path, sqlite3.OPEN_READWRITE)
	defer func() { err = errors.Join(err, c.close()) }()
	if err != nil {
		return err
	}
	err = c.Exec("PRAGMA synchronous=OFF; PRAGMA journal_mode=OFF; DROP TABLE IF EXISTS replica_receipts;" + schema)
	if err != nil {
		return err
	}
	has, err := c.own("PRAGMA page_size")
	wanted, wantedErr := db.writer.own("PRAGMA page_size")
	if err = errors.Join(err, wantedErr); err != nil || has[0][0] == wanted[0][0] {
		return err
	}
	return c.Exec(fmt.Sprintf("PRAGMA page_size=%d; VACUUM", wanted[0][0]))
}

// uri names a copy, which need not be durable.
func uri(file *os.File) string {
	return "file:" + (&url.URL{Path: file.Name()}).EscapedPath() + "?_pragma=synchronous(OFF)"
}
