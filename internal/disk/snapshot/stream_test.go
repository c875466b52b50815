package snapshot_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"paxos/internal/disk/snapshot"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// encodeSnapshot returns the output of Write, and its digest.
func encodeSnapshot(t *testing.T, s testState) ([]byte, paxos.Digest) {
	t.Helper()
	var b bytes.Buffer
	digest, err := snapshot.Write(&b, snapshot.Header{Cluster: testCluster, Config: testStamp, Slot: s.applied - 1}, s)
	testutil.Must(t, err)
	return b.Bytes(), digest
}

func TestWriteMatchesKeepersFile(t *testing.T) {
	for _, size := range []int{0, 300, 3 * snapshot.ChunkBytes} {
		s := stateAt(7, size)
		got, digest := encodeSnapshot(t, s)
		if !bytes.Equal(got, savedFileBytes(t, s, 0)) {
			t.Fatalf("state of %d bytes: Write's output differs from the keeper's file", size)
		}
		// Short reads, as from a network.
		h, state, read, err := snapshot.Load(iotest.HalfReader(bytes.NewReader(got)), "file", readTestState)
		testutil.Must(t, err)
		want := snapshot.Header{Cluster: testCluster, Config: testStamp, Slot: 7}
		if h != want || read != digest || !bytes.Equal(state.(testState).body, s.body) {
			t.Errorf("state of %d bytes: Load = header %+v, digest %x; want digest %x", size, h, read, digest)
		}
	}
}

// DamageError.Cut means a truncated file. DamageError.Begins has the first bytes of a file that is not a snapshot,
// which the magic number in the first 8 of the header's 64 bytes decides.
func TestLoadReportsCauseOfDamage(t *testing.T) {
	whole, _ := encodeSnapshot(t, stateAt(7, 3000))
	for n := range whole {
		var damage *snapshot.DamageError
		_, state, _, err := snapshot.Load(bytes.NewReader(whole[:n]), "file", readFuzzedState)
		if !errors.As(err, &damage) || !damage.Cut || damage.Begins != nil || state != nil {
			t.Fatalf("file cut to %d bytes: got %v, want a DamageError with Cut", n, err)
		}
		damaged := bytes.Clone(whole)
		damaged[n] ^= 4
		_, state, _, err = snapshot.Load(bytes.NewReader(damaged), "file", readFuzzedState)
		if !errors.As(err, &damage) || damage.Cut && n < 64 || (damage.Begins != nil) != (n < 8) || state != nil {
			t.Fatalf("byte %d flipped: got %v, want a DamageError", n, err)
		}
	}
	for what, content := range map[string]string{"a word": "word", "a text": strings.Repeat("text ", 100)} {
		var damage *snapshot.DamageError
		_, _, _, err := snapshot.Load(strings.NewReader(content), "file", readTestState)
		if !errors.As(err, &damage) || !strings.HasPrefix(content, string(damage.Begins)) || len(damage.Begins) == 0 {
			t.Errorf("%s: got %v, want a DamageError with the first bytes", what, err)
		}
	}
}

func TestLoadDistinguishesUnknownVersionFromDamage(t *testing.T) {
	whole, _ := encodeSnapshot(t, stateAt(7, 3000))
	unreadable, _ := encodeSnapshot(t,
		testState{applied: 8, body: []byte("unreadable, and longer than what is read of it")})
	other, _ := encodeSnapshot(t, testState{applied: 9, body: []byte("of slot 8")})
	other = bytes.Clone(other)
	other[44] = 7 // the header's slot
	for what, content := range map[string][]byte{
		"a file of another version":  snapshot.WithVersion(whole, 2),
		"a state of another version": unreadable,
		"a state of another slot":    snapshot.WithValidChecksums(other),
		"bytes after the state":      snapshot.WithValidChecksums(append(bytes.Clone(whole[:64]), chunkOf(8, 0, 1)...)),
	} {
		var unknown *snapshot.UnknownError
		_, state, _, err := snapshot.Load(bytes.NewReader(content), "file", readTestState)
		if !errors.As(err, &unknown) || state != nil {
			t.Errorf("%s: got %v, want an UnknownError", what, err)
		}
	}
	// Damage takes precedence over an unreadable state.
	var damage *snapshot.DamageError
	_, _, _, err := snapshot.Load(bytes.NewReader(unreadable[:len(unreadable)-1]), "file", readTestState)
	if !errors.As(err, &damage) {
		t.Errorf("truncated state of another version: got %v, want a DamageError", err)
	}
}

// chunkOf returns a chunk and a trailer, without checksums. The chunk holds an empty testState with the given
// watermark, followed by the bytes in more.
func chunkOf(applied byte, more ...byte) []byte {
	b := make([]byte, 8+16, 100)
	b[0], b[8] = byte(16+len(more)), applied
	b = append(b, more...)
	end := make([]byte, 48)
	copy(end, "\xff\xff\xff\xff")
	end[8] = byte(64 + len(b))
	return append(b, end...)
}

func TestLoadAndWriteReturnStreamErrors(t *testing.T) {
	broken := errors.New("stream failed")
	whole, _ := encodeSnapshot(t, stateAt(7, 3000))
	for _, n := range []int{0, 30, 64, 100, len(whole) - 1, len(whole)} {
		from := io.MultiReader(bytes.NewReader(whole[:n]), iotest.ErrReader(broken))
		if _, state, _, err := snapshot.Load(from, "file", readTestState); !errors.Is(err, broken) || state != nil {
			t.Errorf("stream fails after %d bytes: Load = %v, want the stream's error", n, err)
		}
	}
	var b bytes.Buffer
	if _, err := snapshot.Write(&b, snapshot.Header{Slot: 7}, failingState{broken}); !errors.Is(err, broken) {
		t.Error(err)
	}
	if _, _, _, err := snapshot.Load(&b, "file", readTestState); err == nil {
		t.Error("Load accepted the output of a failed Write")
	}
}

// failingState fails in the middle of WriteTo.
type failingState struct{ err error }

func (f failingState) WriteTo(w io.Writer) (int64, error) {
	n, _ := w.Write(make([]byte, snapshot.ChunkBytes))
	return int64(n), f.err
}
