package audit

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/paxos"
)

// fixChecksums returns a copy of content in which every complete frame has a valid checksum.
func fixChecksums(content []byte) []byte {
	b := append([]byte(nil), content...)
	for at := 0; len(b)-at >= frameHead+frameTail; {
		length := uint64(binary.LittleEndian.Uint32(b[at:]))
		if length < 1 || length > uint64(len(b)-at-4-frameTail) {
			return b
		}
		end := at + 4 + int(length)
		binary.LittleEndian.PutUint32(b[end:], crc32.Checksum(b[at:end], castagnoli))
		at = end + frameTail
	}
	return b
}

// FuzzTraces reads arbitrary bytes as a trace, either unchanged or with valid checksums. Two reads must return the same
// error or the same counts. A truncated trace is not an error, and the bytes read must not exceed the file's size.
func FuzzTraces(f *testing.F) {
	dir := f.TempDir()
	start := Start{Node: "acceptor1", Process: 7, Seeds: testSeeds(), Started: time.Unix(5, 6)}
	w, err := Create(dir, start)
	value := commandValue(1, 1)
	m := w.Machine(&fakeMachine{applied: 1})
	_, applyErr := m.Apply(paxos.Entry{Slot: 1, Ballot: ballotOf(1, 1), Value: value})
	sent := []paxos.Envelope{{From: "acceptor1", Cluster: memberIdentity("acceptor1").Cluster,
		Config: testSeeds().Stamp(), Message: learnMessage("acceptor1", ballotOf(1, 1), 1, value)}}
	err = errors.Join(err, applyErr,
		w.Found(memberIdentity("acceptor1"), []paxos.Record{paxos.PromisedRecord{Ballot: ballotOf(1, 1)}}, ""),
		w.Found(memberIdentity("acceptor1"), nil, "damaged"),
		w.Turned([]paxos.Record{paxos.AcceptedRecord(accept(ballotOf(1, 1), 1, 1, value))}, sent), m.Restore(nil),
		w.Close())
	files, globErr := filepath.Glob(filepath.Join(dir, "*"))
	if err := errors.Join(err, globErr); err != nil || len(files) != 1 {
		f.Fatal(err, files)
	}
	trace, err := os.ReadFile(files[0])
	if err != nil {
		f.Fatal(err)
	}
	for _, content := range [][]byte{trace, trace[:len(trace)-1], trace[:len(trace)/2], nil} {
		f.Add(content, false)
		f.Add(content, true)
	}
	for i := range trace {
		other := append([]byte(nil), trace...)
		other[i] ^= 0xff
		f.Add(other, true)
	}
	f.Fuzz(func(t *testing.T, content []byte, withValidChecksums bool) {
		if withValidChecksums {
			content = fixChecksums(content)
		}
		dir := t.TempDir()
		path := filepath.Join(dir, "x"+traceSuffix)
		if err := os.WriteFile(path, content, 0o644); err != nil {
			t.Fatal(err)
		}
		first, err := ReadDir(dir)
		second, secondErr := ReadDir(dir)
		if (err == nil) != (secondErr == nil) || err != nil && err.Error() != secondErr.Error() {
			t.Fatalf("read twice: %v, then %v", err, secondErr)
		}
		if err != nil {
			if errors.Is(err, io.EOF) || errors.Is(err, errTorn) {
				t.Fatalf("the end of a trace is reported as an error: %v", err)
			}
			return
		}
		if len(first.Files) != 1 || first.Files[0].Bytes > int64(len(content)) ||
			first.Files[0].Torn != second.Files[0].Torn ||
			first.Counts() != second.Counts() || len(first.Objections()) != len(second.Objections()) {
			t.Fatalf("a trace of %d bytes gave the counts %+v, and on a second read %+v",
				len(content), first.Counts(), second.Counts())
		}
	})
}
