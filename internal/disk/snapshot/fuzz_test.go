package snapshot_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// savedFileBytes returns the bytes of a state's snapshot file.
func savedFileBytes(tb testing.TB, s testState, chunk int) []byte {
	tb.Helper()
	disk := memfs.NewWith(dataDir)
	o := testOptions(disk)
	o.Sizes.Chunk = chunk
	k, _, err := snapshot.Open(o)
	testutil.Must(tb, err)
	mustSave(tb, k, s)
	content, err := disk.Content(filesWithSuffix(disk, ".snapshot")[0])
	testutil.Must(tb, err)
	return content
}

// readFuzzedState is like readTestState, for arbitrary input. It allocates only for the bytes that arrive.
func readFuzzedState(r io.Reader) (paxos.State, error) {
	var head [16]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint64(head[8:])
	if size > 1<<20 {
		return nil, errUnreadable
	}
	var body bytes.Buffer
	if _, err := io.CopyN(&body, r, int64(size)); err != nil {
		return nil, err
	}
	return testState{applied: paxos.Slot(binary.LittleEndian.Uint64(head[:])), body: body.Bytes()}, nil
}

// payloadOf returns the payload of an intact snapshot file, and the length of its trailer. The file has a header of 64
// bytes, chunks that begin with their length and CRC (8 bytes), and a trailer of 48 that begins with all ones.
func payloadOf(content []byte) (whole []byte, end int) {
	b := content[64:]
	for n := binary.LittleEndian.Uint32(b); n != 1<<32-1; n = binary.LittleEndian.Uint32(b) {
		whole, b = append(whole, b[8:8+n]...), b[8+n:]
	}
	return whole, len(b)
}

// FuzzContainer stores arbitrary bytes as the snapshot of slot 7, optionally with valid checksums. Open must either
// return exactly the state in them, or refuse them as damaged, foreign or of an unknown version.
func FuzzContainer(f *testing.F) {
	add := func(content []byte) {
		f.Add(content, false)
		f.Add(content, true)
	}
	for _, size := range []int{0, 5, 300} {
		for _, chunk := range []int{0, 16, 100} {
			add(savedFileBytes(f, stateAt(7, size), chunk))
		}
	}
	valid := savedFileBytes(f, stateAt(7, 300), 100)
	add(snapshot.WithVersion(valid, 2))
	add(savedFileBytes(f, stateAt(8, 5), 0))
	add(append(bytes.Clone(valid), 0))
	add(valid[:len(valid)-1])
	later := bytes.Clone(valid)
	later[64+8]++ // the state's applied watermark
	add(later)
	longer := savedFileBytes(f, testState{applied: 8, body: []byte("and more")}, 0)
	longer[64+8+8]-- // the state's length
	add(longer)
	f.Fuzz(func(t *testing.T, content []byte, fixChecksums bool) {
		if fixChecksums {
			content = snapshot.WithValidChecksums(content)
		}
		disk := memfs.NewWith(dataDir)
		const name = dataDir + "/0000000000000007.snapshot"
		testutil.Must(t, disk.Put(name, content))
		o := testOptions(disk)
		o.Decode = readFuzzedState
		_, found, err := snapshot.Open(o)
		if err != nil {
			var unknown *snapshot.UnknownError
			var foreign *snapshot.ForeignError
			if !errors.As(err, &unknown) && !errors.As(err, &foreign) {
				t.Fatalf("Open = %v, want nil, an UnknownError or a ForeignError", err)
			}
			if now, err := disk.Content(name); err != nil || !bytes.Equal(now, content) {
				t.Fatalf("Open refused the file, but changed it: %v", err)
			}
			return
		}
		if found.State == nil {
			if len(found.Damaged) != 1 || found.Kept != (paxos.SnapshotSaved{}) {
				t.Fatalf("the file was refused, but Open reports %+v", found)
			}
			return
		}
		var written bytes.Buffer
		_, err = found.State.WriteTo(&written)
		testutil.Must(t, err)
		if whole, end := payloadOf(content); found.Kept.Slot != 7 || found.State.Applied() != 8 ||
			len(found.Damaged) > 0 || !bytes.Equal(written.Bytes(), whole) || end != 48 {
			t.Fatalf("Open found %+v: state of %d bytes, payload of %d, trailer of %d", found.Kept,
				written.Len(), len(whole), end)
		}
		disk.Crash(memfs.Lose)
		if _, again, err := snapshot.Open(o); err != nil || again.Kept != found.Kept {
			t.Fatalf("after a crash Open found %+v, want %+v: %v", again.Kept, found.Kept, err)
		}
	})
}
