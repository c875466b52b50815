package etcddb

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"os"
	"slices"

	"paxos/internal/base/pace"
	"paxos/internal/disk/scratch"
)

// sorter sorts the changes of keys by revision, the order of etcd's database. A state lists them by key, and in that
// order bbolt would rewrite a page for each change. In this file, a change's key is its key in the database, which
// encodes the revision (see revisionKey).
//
// It is an external merge sort. Each batch is sorted in memory and appended to a file as a run of records. A head of
// zeros ends the run. A record is a head followed by a value. The head is:
//
//	| length of the value (4 bytes) | length of the key (1) | key, padded to 18 bytes |
type sorter struct {
	file    *os.File
	pause   func() error // throttles the work; fails after a cancellation
	size    int64        // bytes in file
	batch   []record
	batched int // bytes in batch
	runs    runHeap
}

type record struct {
	head  recordHead
	value []byte
}

const recordHeadBytes = 5 + revisionBytes + 1

type recordHead [recordHeadBytes]byte

func (h *recordHead) valueBytes() int { return int(binary.BigEndian.Uint32(h[:])) }

func (h *recordHead) key() []byte { return h[5 : 5+h[4]] }

// run is the unread part of a sorted batch.
type run struct {
	head  recordHead // of the next record
	next  int64      // the offset of that record's value
	freed int64      // the run's disk blocks before this offset have been freed
}

// runHeap implements heap.Interface. Its first run has the lowest next record.
type runHeap []*run

func (h runHeap) Len() int           { return len(h) }
func (h runHeap) Less(i, j int) bool { return bytes.Compare(h[i].head.key(), h[j].head.key()) < 0 }
func (h runHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *runHeap) Push(r any)        { *h = append(*h, r.(*run)) }

func (h *runHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// add adds a change, and retains value. No two changes may have the same key.
func (s *sorter) add(key, value []byte) error {
	r := record{value: value}
	binary.BigEndian.PutUint32(r.head[:], uint32(len(value)))
	r.head[4] = byte(copy(r.head[5:], key))
	s.batch = append(s.batch, r)
	if s.batched += recordBytes + len(value); s.batched < BatchBytes {
		return nil
	}
	return s.writeRun()
}

// writeRun sorts the batch, and appends it to the file as a run.
func (s *sorter) writeRun() error {
	if len(s.batch) == 0 {
		return nil
	}
	slices.SortFunc(s.batch, func(a, b record) int { return bytes.Compare(a.head.key(), b.head.key()) })
	heap.Push(&s.runs, &run{head: s.batch[0].head, next: s.size + recordHeadBytes, freed: s.size})
	out := bufio.NewWriterSize(s.file, pace.StepBytes)
	for _, r := range append(s.batch, record{}) {
		_, _ = out.Write(r.head[:]) // Flush returns the errors
		_, _ = out.Write(r.value)
		s.size += int64(recordHeadBytes + len(r.value))
	}
	s.batch, s.batched = nil, 0
	return cmp.Or(out.Flush(), s.file.Sync(), s.pause())
}

// drain calls put for all changes, in order. put may retain its arguments. drain frees the file's blocks as it goes, so
// that the file and the database together need little more space than the database alone.
func (s *sorter) drain(put func(key, value []byte) error) error {
	if err := s.writeRun(); err != nil {
		return err
	}
	for len(s.runs) > 0 {
		r := heap.Pop(&s.runs).(*run)
		head, size := r.head, r.head.valueBytes()
		b := make([]byte, size+recordHeadBytes)
		if _, err := s.file.ReadAt(b, r.next); err != nil {
			return err
		}
		if err := put(head.key(), b[:size]); err != nil {
			return err
		}
		r.head, r.next = recordHead(b[size:]), r.next+int64(len(b))
		end := r.next
		if len(r.head.key()) > 0 {
			heap.Push(&s.runs, r)
			end -= end % (BatchBytes / 4)
		}
		if end > r.freed {
			scratch.Free(s.file, r.freed, end-r.freed)
			r.freed = end
		}
	}
	return nil
}
