package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"

	"paxos/replica"
)

// store implements replica.DiskMachine on bbolt. This file suits any service: the rules are in batch.Apply.
type store struct {
	*bbolt.DB // Restore replaces it, so use it only within Replica.Read
	path      string
}

// A receipt is the replica's record of which commands a batch has applied. It is stored in the batch's transaction.
var receipts = []byte("receipts") // index → data

// bbolt waits for all read transactions before it enlarges its memory map, so the map is large from the start. On Unix
// that costs only address space: the pages are the kernel's cache, which shrinks to fit a memory limit.
var options = &bbolt.Options{InitialMmapSize: min(64<<30, math.MaxInt/4), Timeout: time.Second}

func openStore(dir string) (s *store, err error) {
	s = &store{path: filepath.Join(dir, "jobs.db")}
	if err = os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if s.DB, err = bbolt.Open(s.path, 0o600, options); err != nil {
		return nil, err
	}
	return s, errors.Join(syncDir(dir), os.RemoveAll(s.path+".new"), s.Update(func(tx *bbolt.Tx) error {
		for _, name := range append(buckets, receipts) {
			if _, err := tx.CreateBucketIfNotExists(name); err != nil {
				return err
			}
		}
		return nil
	}))
}

type batch struct{ *bbolt.Tx }

func (s *store) Begin() (replica.Batch, error) {
	// While a read transaction is open, bbolt reuses no page. Each commit writes a list of the free pages, which would
	// then lengthen the next list, so the file would grow exponentially. Without the list, a start has to scan the
	// file.
	s.NoFreelistSync = s.Stats().OpenTxN > 0
	tx, err := s.DB.Begin(true)
	return batch{tx}, err
}

// Commit stores the batch's receipt, deletes the obsolete ones, and commits the transaction.
func (b batch) Commit(r replica.Receipt) error {
	c := b.Bucket(receipts).Cursor()
	for k, _ := c.First(); k != nil && bytes.Compare(k, key(r.Obsolete)) < 0; k, _ = c.Seek(k) {
		if err := c.Delete(); err != nil {
			return err
		}
	}
	if err := b.Bucket(receipts).Put(key(r.Index), r.Data); err != nil {
		return err
	}
	return b.Tx.Commit()
}

func (s *store) Receipts() (all [][]byte, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		return tx.Bucket(receipts).ForEach(func(_, data []byte) error {
			all = append(all, bytes.Clone(data))
			return nil
		})
	})
	return all, err
}

// IsEmpty reports whether there are no jobs. With it, the replica can refuse a file with jobs that the log does not
// have, and that the other replicas would therefore never get.
func (s *store) IsEmpty() (isEmpty bool, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		first, _ := tx.Bucket(jobs).Cursor().First()
		isEmpty = first == nil
		return nil
	})
	return isEmpty, err
}

// view is a read transaction. Its WriteTo writes a database file.
type view struct{ *bbolt.Tx }

func (v view) Close() error { return v.Rollback() }

// Freeze returns a view of the current state, from which a snapshot is written while commands go on.
func (s *store) Freeze() (replica.View, error) {
	tx, err := s.DB.Begin(false)
	return view{tx}, err
}

// Restore renames the new file only when it is durable and bbolt accepts it. An open view still reads the old file.
func (s *store) Restore(r io.Reader) error {
	file, err := os.OpenFile(s.path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	for n := int64(1); n > 0 && err == nil; { // one large sync would fill the cache, and stall the replica's journal
		n, err = io.Copy(file, io.LimitReader(r, 16<<20))
		err = errors.Join(err, file.Sync())
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	db, err := bbolt.Open(file.Name(), 0o600, options)
	if err != nil {
		return err
	}
	old := s.DB
	s.DB = db
	return errors.Join(os.Rename(file.Name(), s.path), syncDir(filepath.Dir(s.path)), old.Close())
}

// syncDir makes the names in a directory durable.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// key encodes a number so that keys sort as their numbers do.
func key(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
