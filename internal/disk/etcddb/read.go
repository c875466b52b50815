package etcddb

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Database is the content of an etcd database file.
type Database struct {
	State        *kv.View     // at etcd's revision, without what cannot be imported
	Digest       paxos.Digest // hash of the file without its checksum
	Bytes        int64        // size of the file
	IsOurs       bool         // this store wrote the file, and no etcd has used it since
	HasFullState bool         // the file holds the complete state of one of this store's clusters
	// Unimportable has one sentence for each user, role or alarm that this store cannot import.
	Unimportable []string
	// Notes say what the import had to change, and what the file may lack.
	Notes []string
}

// DamageError says why a file is not an intact database.
type DamageError struct {
	Cut    bool // the end of the file is missing
	Reason string
}

func (e *DamageError) Error() string { return e.Reason }

func damagef(format string, args ...any) error {
	return &DamageError{Reason: fmt.Sprintf(format, args...)}
}

// ErrInUse is returned for the database of a running member, and ErrForeign for a bbolt file of another program.
var (
	ErrInUse   = errors.New("a running etcd holds this file")
	ErrForeign = errors.New("it is a bbolt database without etcd's buckets")
)

const (
	sectorBytes = 512 // divides a database's size, so the file's size shows whether a checksum follows
	lockTimeout = 100 * time.Millisecond
)

// Progress is called with the number of bytes that have been checked, and later with the number of changes that have
// been read.
type Progress func(checked, size int64, changes int)

// Read reads a database, which must not change meanwhile. Equal files yield equal states. spill, if not nil, moves
// values out of memory. The error is a *DamageError, ErrInUse, ErrForeign, a *paxos.NewerError, or an error of the disk
// or of ctx.
func Read(ctx context.Context, file *os.File, spill kv.Spill, progress Progress) (*Database, error) {
	return (&reader{ctx: ctx, file: file, progress: progress, spill: spill, keepsValues: true}).open()
}

// ReadKeys is like Read, and makes the same checks. To save memory, it leaves the values of etcd's keys empty.
func ReadKeys(ctx context.Context, file *os.File, progress Progress) (*Database, error) {
	return (&reader{ctx: ctx, file: file, progress: progress}).open()
}

func (r *reader) open() (_ *Database, err error) {
	// bbolt maps the file into memory and trusts its offsets, so a damaged file can cause a fault or a panic.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = damagef("its pages contradict each other (%v)", cause)
		}
	}()
	info, err := r.file.Stat()
	if err != nil {
		return nil, err
	}
	duplicate := func(name string, _ int, _ os.FileMode) (*os.File, error) { // the file may have been unlinked
		descriptor, err := syscall.Dup(int(r.file.Fd()))
		return os.NewFile(uintptr(descriptor), name), err
	}
	db, err := bbolt.Open(r.file.Name(), 0, &bbolt.Options{ReadOnly: true, Timeout: lockTimeout, OpenFile: duplicate})
	if err != nil {
		return nil, openError(err, info.Size())
	}
	defer func() { _ = db.Close() }()
	r.Bytes = info.Size()
	return &r.Database, db.View(r.read)
}

func openError(err error, size int64) error {
	const minBytes = 4 * 4096 // two meta pages, the free list and the root
	switch _, isDiskErr := errors.AsType[*os.PathError](err); {
	case isDiskErr:
		return err
	case errors.Is(err, bolterrors.ErrTimeout):
		return ErrInUse
	case size < minBytes:
		return &DamageError{Cut: true, Reason: fmt.Sprintf("the file ends at byte %d", size)}
	}
	return damagef("its first pages cannot be read (%v)", err)
}

// reader holds the state of one call of Read.
type reader struct {
	Database
	ctx         context.Context
	file        *os.File
	keepsValues bool
	spill       kv.Spill
	progress    Progress
	tx          *bbolt.Tx
	importer    *kv.Importer
	revision    kv.Revision
	changes     int
	gaps        int // number of gaps between revisions
}

func (r *reader) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

func (r *reader) read(tx *bbolt.Tx) error {
	r.tx = tx
	for _, step := range []func() error{r.verify, r.readAllButKeys, r.readKeys, r.readAlarms} {
		if err := step(); err != nil {
			return err
		}
	}
	var orphans int
	if r.State, orphans = r.importer.Finish(r.revision); orphans > 0 {
		r.note("keys whose lease is not in the file: %d. As in etcd, they stay until somebody deletes them", orphans)
	}
	return nil
}

func (r *reader) hasChecksum() bool { return r.Bytes%sectorBytes == sha256.Size }

// verify checks the file's size, and its checksum if it has one.
func (r *reader) verify() (err error) {
	extra := r.Bytes % sectorBytes
	if r.Bytes < r.tx.Size() || extra != 0 && extra != sha256.Size {
		return &DamageError{Cut: true, Reason: fmt.Sprintf("the file ends at byte %d", r.Bytes)}
	}
	if r.Digest, err = r.hash(""); err != nil {
		return err
	}
	storedSum := make([]byte, extra)
	if _, err := r.file.ReadAt(storedSum, r.Bytes-extra); err != nil {
		return err
	}
	switch {
	case extra > 0 && !bytes.Equal(storedSum, r.Digest[:]):
		return damagef("its content does not match the checksum at its end")
	case r.tx.Bucket([]byte(keyBucket)) == nil || r.tx.Bucket([]byte(metaBucket)) == nil:
		return ErrForeign
	case extra == 0:
		r.note("a member's own file has no checksum, and lacks the newest writes unless the member was up to date " +
			"and stopped cleanly; etcdctl snapshot save is safer")
	}
	return nil
}

// hash returns the SHA-256 of prefix and the database.
func (r *reader) hash(prefix string) (paxos.Digest, error) {
	const partBytes = 64 << 20
	sum, end := sha256.New(), r.Bytes-r.Bytes%sectorBytes
	sum.Write([]byte(prefix))
	for at := int64(0); at < end; at += partBytes {
		if _, err := io.Copy(sum, io.NewSectionReader(r.file, at, min(partBytes, end-at))); err != nil {
			return paxos.Digest{}, err
		}
		if r.progress(min(at+partBytes, r.Bytes), r.Bytes, r.changes); r.ctx.Err() != nil {
			return paxos.Digest{}, r.ctx.Err()
		}
	}
	return paxos.Digest(sum.Sum(nil)), nil
}

// get returns the value of a key in a bucket, or nil.
func (r *reader) get(bucket, key string) []byte {
	if b := r.tx.Bucket([]byte(bucket)); b != nil {
		return b.Get([]byte(key))
	}
	return nil
}

// forEachRecord calls read for the records of a bucket, which may be missing.
func (r *reader) forEachRecord(bucket string, read func(key, value []byte) error) error {
	b := r.tx.Bucket([]byte(bucket))
	if b == nil {
		return nil
	}
	var last []byte
	return b.ForEach(func(key, value []byte) error {
		if bytes.Compare(last, key) >= 0 {
			return damagef("the records of the bucket %q are not in order", bucket)
		}
		last = key
		if err := read(key, value); err != nil && r.ctx.Err() == nil {
			return damagef("record %.40x of the bucket %q: %v", key, bucket, err)
		}
		return r.ctx.Err()
	})
}
