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

// buckets lists the buckets that etcd expects in its database.
var buckets = []string{keyBucket, metaBucket, leaseBucket, alarmBucket, "cluster", membersBucket, "members_removed",
	authBucket, usersBucket, rolesBucket}

const (
	// BatchBytes is roughly how many bytes a Writer collects in memory. The Writer syncs each batch. Otherwise the
	// kernel would write all batches at once, which stalls the journal.
	BatchBytes  = 2 << 20
	recordBytes = 128 // memory that a record needs besides its value
	pageBytes   = 4096
	freeBytes   = 16 << 20 // how much Close frees in one step
	// A Writer works for 1/dutyCycleDivisor of the time, and pauses for the rest.
	dutyCycleDivisor = 2
)

// Writer converts a state to a database that both etcdutl and Read can restore. The database is compacted at the
// state's revision.
type Writer struct {
	db     *bbolt.DB
	file   *os.File // the file that holds db
	sorter *sorter
	// remainder holds the part of the state that etcd cannot store, such as locks. It is written after the database, as
	// the appendix.
	remainder *os.File
	pause     func() error // pauses between two steps of work
	appendix  appendix
	batch     *bbolt.Tx // nil between two batches
	batched   int       // bytes in batch
	changes   uint64
	newest    kv.Revision // the highest revision of any change so far
	filled    bool
}

// Create returns a Writer for a database of about size bytes, in temporary files (see package scratch). Fill fails once
// ctx has ended.
func Create(ctx context.Context, size int64) (*Writer, error) {
	size += size / 2 // allow for unused parts of pages, and for blocks that the sorter has not freed yet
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
		// Remapping a large file stalls the whole process. An unused page costs only address space.
		InitialMmapSize: int(3 * size),
		OpenFile:        open,
	})
	if err != nil {
		return nil, errors.Join(err, unsorted.Close(), remainder.Close())
	}
	steps := pace.Begin(dutyCycleDivisor)
	pause := func() error { steps.Rest(ctx); return ctx.Err() }
	changes := &sorter{file: unsorted, pause: pause}
	return &Writer{db: db, file: file, sorter: changes, remainder: remainder, pause: pause}, nil
}

// Fill reads a state in the binary form of package kv, and writes it to the database. confirmed says whether a quorum
// has confirmed that the state is current.
func (w *Writer) Fill(state io.Reader, confirmed bool) error {
	if err := w.db.Update(createBuckets); err != nil {
		return err
	}
	revision, users, err := kv.Split(state, w, w.remainder)
	if err != nil {
		return err
	}
	// etcdutl takes the revision from the last change. So add a change that no caller can see: delete the empty key.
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

// Grant implements kv.Exporter. It omits the lease's remaining time. Otherwise an etcd without checkpoints would use
// that time, instead of the full time to live, for every later renewal.
func (w *Writer) Grant(l kv.LeaseInfo) error {
	return w.putMessage(leaseBucket, bigEndian(uint64(l.ID)),
		&leasepb.Lease{ID: int64(l.ID), TTL: int64((l.TTL + millisPerSecond - 1) / millisPerSecond)})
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

// Delete implements kv.Exporter. etcd marks a deletion by a 't', for tombstone, at the end of the database key.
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

// nextChange returns the database key of a new change. Positions within a revision need only be distinct, so one
// counter serves all revisions.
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

// writeMeta fills the bucket meta. Like etcd 3.5, it records no storage version. Later releases of etcd upgrade such a
// database, whereas they refuse a version that is newer than their own.
func (w *Writer) writeMeta(revision kv.Revision) error {
	return cmp.Or(
		w.put(metaBucket, []byte("consistent_index"), bigEndian(1)),
		w.put(metaBucket, []byte("term"), bigEndian(1)),
		w.put(metaBucket, []byte(confState), []byte(emptyConfState)),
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
	return cmp.Or(batch.Commit(), w.db.Sync(), w.pause())
}

// Copy calls open with the total size in bytes, and writes the database and its appendix to the writer that open
// returns.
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
	if w.filled { // after a failure the disk may be full, so free the space at once
		w.freeSlowly()
	}
	return errors.Join(err, w.db.Close(), w.sorter.file.Close(), w.remainder.Close())
}

// freeSlowly frees the database's disk blocks in steps, because freeing them all at once stalls the disk.
func (w *Writer) freeSlowly() {
	info, err := w.file.Stat()
	for at := int64(0); err == nil && at < info.Size(); at += freeBytes {
		scratch.Free(w.file, at, freeBytes)
		_ = w.pause() // stops pausing once the context has ended
	}
}
