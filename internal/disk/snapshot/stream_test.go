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

// written returns the output of Write, and its digest.
func written(t *testing.T, s toy) ([]byte, paxos.Digest) {
	t.Helper()
	var b bytes.Buffer
	digest, err := snapshot.Write(&b, snapshot.Header{Cluster: cluster, Config: stamp, Slot: s.applied - 1}, s)
	testutil.Must(t, err)
	return b.Bytes(), digest
}

func TestWriteMatchesKeepersFile(t *testing.T) {
	for _, size := range []int{0, 300, 3 * snapshot.ChunkBytes} {
		s := stateAt(7, size)
		got, digest := written(t, s)
		if !bytes.Equal(got, contentOf(t, s, 0)) {
			t.Fatalf("a state of %d bytes is written otherwise than by a learner", size)
		}
		// Short reads, as from a network.
		h, state, read, err := snapshot.Load(iotest.HalfReader(bytes.NewReader(got)), "file", readToy)
		testutil.Must(t, err)
		want := snapshot.Header{Cluster: cluster, Config: stamp, Slot: 7}
		if h != want || read != digest || !bytes.Equal(state.(toy).body, s.body) {
			t.Errorf("a state of %d bytes comes back as one of %+v, %x instead of %x", size, h, read, digest)
		}
	}
}

func TestLoadReportsCauseOfDamage(t *testing.T) {
	whole, _ := written(t, stateAt(7, 3000))
	for n := range whole {
		var damage *snapshot.DamageError
		_, state, _, err := snapshot.Load(bytes.NewReader(whole[:n]), "file", readAnyToy)
		if !errors.As(err, &damage) || !damage.Cut || damage.Begins != nil || state != nil {
			t.Fatalf("the first %d bytes: %v", n, err)
		}
		damaged := bytes.Clone(whole)
		damaged[n] ^= 4
		_, state, _, err = snapshot.Load(bytes.NewReader(damaged), "file", readAnyToy)
		if !errors.As(err, &damage) || damage.Cut && n < 64 || (damage.Begins != nil) != (n < 8) || state != nil {
			t.Fatalf("byte %d is another one: %v", n, err)
		}
	}
	for what, content := range map[string]string{"a word": "word", "a text": strings.Repeat("text ", 100)} {
		var damage *snapshot.DamageError
		_, _, _, err := snapshot.Load(strings.NewReader(content), "file", readToy)
		if !errors.As(err, &damage) || !strings.HasPrefix(content, string(damage.Begins)) || len(damage.Begins) == 0 {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestLoadDistinguishesUnknownVersionFromDamage(t *testing.T) {
	whole, _ := written(t, stateAt(7, 3000))
	unreadable, _ := written(t, toy{applied: 8, body: []byte("unreadable, and longer than what is read of it")})
	other, _ := written(t, toy{applied: 9, body: []byte("of slot 8")})
	other = bytes.Clone(other)
	other[44] = 7 // the header's slot
	for what, content := range map[string][]byte{
		"a file of another version":  snapshot.WithVersion(whole, 2),
		"a state of another version": unreadable,
		"a state of another slot":    snapshot.Sealed(other),
		"something behind the state": snapshot.Sealed(append(bytes.Clone(whole[:64]), chunkOf(8, 0, 1)...)),
	} {
		var unknown *snapshot.UnknownError
		_, state, _, err := snapshot.Load(bytes.NewReader(content), "file", readToy)
		if !errors.As(err, &unknown) || state != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	// Damage takes precedence over an unreadable state.
	var damage *snapshot.DamageError
	_, _, _, err := snapshot.Load(bytes.NewReader(unreadable[:len(unreadable)-1]), "file", readToy)
	if !errors.As(err, &damage) {
		t.Errorf("a state of another version that is cut off: %v", err)
	}
}

// chunkOf returns a chunk and a trailer, without checksums. The chunk holds an empty toy with the given watermark,
// followed by more.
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
	broken := errors.New("the cable")
	whole, _ := written(t, stateAt(7, 3000))
	for _, n := range []int{0, 30, 64, 100, len(whole) - 1, len(whole)} {
		from := io.MultiReader(bytes.NewReader(whole[:n]), iotest.ErrReader(broken))
		if _, state, _, err := snapshot.Load(from, "file", readToy); !errors.Is(err, broken) || state != nil {
			t.Errorf("after %d bytes: %v", n, err)
		}
	}
	var b bytes.Buffer
	if _, err := snapshot.Write(&b, snapshot.Header{Slot: 7}, failingState{broken}); !errors.Is(err, broken) {
		t.Error(err)
	}
	if _, _, _, err := snapshot.Load(&b, "file", readToy); err == nil {
		t.Error("half a state is a whole snapshot")
	}
}

// failingState fails in the middle of WriteTo.
type failingState struct{ err error }

func (f failingState) WriteTo(w io.Writer) (int64, error) {
	n, _ := w.Write(make([]byte, snapshot.ChunkBytes))
	return int64(n), f.err
}
