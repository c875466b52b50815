package etcddb

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"os"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"paxos/internal/base/pace"
	"paxos/internal/disk/scratch"
	"paxos/internal/kv"
)

// buckets are those that etcd expects in its database.
var buckets = []string{keyBucket, metaBucket, leaseBucket, alarmBucket, "cluster", membersBucket, "members_removed",
	authBucket, usersBucket, rolesBucket}

const (
	// BatchBytes is about how much a Writer collects in memory. It syncs each batch, because the kernel would write
	// them all at once, and stall the journal.
	BatchBytes  = 2 << 20
	recordBytes = 128 // that a record takes in memory besides its value
	pageBytes   = 4096
	freeBytes   = 16 << 20 // that Close frees in one step
	// writerParts lets a Writer work during half of the time.
	writerParts = 2
)

// Writer turns a state into a database that both etcdutl and Read restore. It is compacted at the state's revision.
type Writer struct {
	db        *bbolt.DB
	file      *os.File // of db
	sorter    *sorter
	remainder *os.File
	rest      func() error // ends a step of work
	appendix  appendix
	batch     *bbolt.Tx // nil between two batches
	batched   int       // bytes
	changes   uint64
	newest    kv.Revision // of the changes
	filled    bool
}

// Create begins a database of about the given size in temporary files (see package scratch). When ctx ends, Fill fails.
func Create(ctx context.Context, size int64) (*Writer, error) {
	size += size / 2 // for unused parts of pages, and what the sorter has not freed yet
	file, err := scratch.Create(size)
	if err != nil {
		return nil, err
	}
	unsorted, err := scratch.Create(size)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	remainder, err := scratch.Create(0)
	if err != nil {
		return nil, errors.Join(err, file.Close(), unsorted.Close())
	}
	open := func(string, int, os.FileMode) (*os.File, error) { return file, nil }
	db, err := bbolt.Open(file.Name(), 0o600, &bbolt.Options{
		NoSync:     true,
		NoGrowSync: true,
		// Mapping a large file anew stalls the whole process. Until a page is used, it costs only addresses.
		InitialMmapSize: int(3 * size),
		OpenFile:        open,
	})
	if err != nil {
		return nil, errors.Join(err, unsorted.Close(), remainder.Close())
	}
	steps := pace.Begin(writerParts)
	rest := func() error { steps.Rest(ctx); return ctx.Err() }
	changes := &sorter{file: unsorted, rest: rest}
	return &Writer{db: db, file: file, sorter: changes, remainder: remainder, rest: rest}, nil
}

// Fill writes a state, which it reads in the binary form of package kv. confirmed says that a quorum has vouched for
// it.
func (w *Writer) Fill(state io.Reader, confirmed bool) error {
	if err := w.db.Update(createBuckets); err != nil {
		return err
	}
	revision, users, err := kv.Split(state, w, w.remainder)
	if err != nil {
		return err
	}
	// etcdutl takes the revision from the last change. Deleting the empty key is one that no caller can see.
	if w.newest < revision {
		if err := w.Delete("", revision); err != nil {
			return err
		}
	}
	if err := w.sorter.drain(func(key, value []byte) error { return w.put(keyBucket, key, value) }); err != nil {
		return err
	}
	err = cmp.Or(w.writeUsers(users), w.writeAppendix(confirmed), w.writeMeta(revision), w.commit())
	w.filled = err == nil
	return err
}

func createBuckets(tx *bbolt.Tx) error {
	for _, name := range buckets {
		if _, err := tx.CreateBucket([]byte(name)); err != nil {
			return err
		}
	}
	return nil
}

// Grant implements kv.Exporter. It omits the remaining time: without checkpoints, etcd would renew the lease by only
// that much for good.
func (w *Writer) Grant(l kv.LeaseInfo) error {
	return w.putMessage(leaseBucket, bigEndian(uint64(l.ID)),
		&leasepb.Lease{ID: int64(l.ID), TTL: int64((l.TTL + second - 1) / second)})
}

// Put implements kv.Exporter.
func (w *Writer) Put(k kv.KeyValue) error {
	return w.addChange(w.nextChange(k.Mod), &mvccpb.KeyValue{
		Key:            []byte(kv.FlatName(k.Key)),
		Value:          []byte(k.Value),
		CreateRevision: int64(k.Create),
		ModRevision:    int64(k.Mod),
		Version:        int64(k.Version),
		Lease:          int64(k.Lease),
	})
}

// Delete implements kv.Exporter.
func (w *Writer) Delete(key string, at kv.Revision) error {
	return w.addChange(append(w.nextChange(at), 't'), &mvccpb.KeyValue{Key: []byte(kv.FlatName(key))})
}

func (w *Writer) addChange(key []byte, change *mvccpb.KeyValue) error {
	value, err := proto.Marshal(change)
	if err != nil {
		return err
	}
	return w.sorter.add(key, value)
}

// nextChange returns the key of a new change. Places in a revision need only differ.
func (w *Writer) nextChange(at kv.Revision) []byte {
	w.changes, w.newest = w.changes+1, max(w.newest, at)
	return revisionKey(at, w.changes)
}

func (w *Writer) writeAppendix(confirmed bool) error {
	size, err := w.remainder.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	w.appendix = appendix{Bytes: size, Confirmed: confirmed}
	record, err := json.Marshal(w.appendix)
	return cmp.Or(err, w.remainder.Truncate(w.appendix.paddedBytes()), w.put(metaBucket, []byte(appendixKey), record))
}

// writeMeta names no version, as with etcd 3.5: later releases upgrade such a database, but each refuses one that names
// a newer version than its own.
func (w *Writer) writeMeta(revision kv.Revision) error {
	return cmp.Or(
		w.put(metaBucket, []byte("consistent_index"), bigEndian(1)),
		w.put(metaBucket, []byte("term"), bigEndian(1)),
		w.put(metaBucket, []byte(confState), []byte(noVoters)),
		w.put(metaBucket, []byte(scheduledCompact), revisionKey(revision, 0)),
		w.put(metaBucket, []byte(finishedCompact), revisionKey(revision, 0)),
	)
}

func bigEndian(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func (w *Writer) putMessage(bucket string, key []byte, m proto.Message) error {
	value, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return w.put(bucket, key, value)
}

// put adds a record to the batch, and commits the batch when it is full.
func (w *Writer) put(bucket string, key, value []byte) (err error) {
	if w.batch == nil {
		if w.batch, err = w.db.Begin(true); err != nil {
			return err
		}
	}
	b := w.batch.Bucket([]byte(bucket))
	b.FillPercent = 1 // records come in order
	if err := b.Put(key, value); err != nil {
		return err
	}
	if w.batched += recordBytes + len(value); w.batched < BatchBytes {
		return nil
	}
	return w.commit()
}

func (w *Writer) commit() error {
	batch := w.batch
	if w.batch, w.batched = nil, 0; batch == nil {
		return nil
	}
	return cmp.Or(batch.Commit(), w.db.Sync(), w.rest())
}

// Copy writes the database and its appendix to the writer that open returns for their size in bytes.
func (w *Writer) Copy(open func(size int64) io.Writer) error {
	return w.db.View(func(tx *bbolt.Tx) error {
		out := open(tx.Size() + w.appendix.paddedBytes())
		if _, err := tx.WriteTo(out); err != nil {
			return err
		}
		_, err := io.Copy(out, io.NewSectionReader(w.remainder, 0, w.appendix.paddedBytes()))
		return err
	})
}

// Close closes the files.
func (w *Writer) Close() (err error) {
	if w.batch != nil {
		err = w.batch.Rollback()
	}
	if w.filled { // otherwise the disk may be full
		w.freeSlowly()
	}
	return errors.Join(err, w.db.Close(), w.sorter.file.Close(), w.remainder.Close())
}

// freeSlowly returns the database's blocks in steps, because freeing all at once stalls the disk.
func (w *Writer) freeSlowly() {
	info, err := w.file.Stat()
	for at := int64(0); err == nil && at < info.Size(); at += freeBytes {
		scratch.Free(w.file, at, freeBytes)
		_ = w.rest() // after the end of the context, it frees without rests
	}
}
