package snapshot_test

import (
	"bytes"
	"errors"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/test/support/testutil"
)

// Only the header (64 bytes) and the trailer of the file are read. That must reveal any truncation.
func TestEndsDetectsTruncation(t *testing.T) {
	for _, size := range []int{0, 3000} {
		whole, digest := encodeSnapshot(t, stateAt(7, size))
		readEnds := func(b []byte) (snapshot.Header, error) {
			h, d, err := snapshot.ReadEnds(bytes.NewReader(b), int64(len(b)), "file")
			if err == nil && d != digest {
				t.Errorf("digest = %x, want %x", d, digest)
			}
			return h, err
		}
		h, err := readEnds(whole)
		testutil.Must(t, err)
		if want := (snapshot.Header{Cluster: testCluster, Config: testStamp, Slot: 7}); h != want {
			t.Errorf("header = %+v, want %+v", h, want)
		}
		for n := range whole {
			var damage *snapshot.DamageError
			h, err := readEnds(whole[:n])
			if !errors.As(err, &damage) || (h.Slot == 7) != (n >= 64) {
				t.Fatalf("file cut to %d bytes: slot %d, error %v; want damage, and slot 7 if the header is whole",
					n, h.Slot, err)
			}
		}
		for _, n := range []int{0, 20, len(whole) - 40, len(whole) - 1} {
			damaged := bytes.Clone(whole)
			damaged[n] ^= 4
			if _, err := readEnds(damaged); err == nil {
				t.Errorf("byte %d was changed, but the file was accepted", n)
			}
		}
		if _, err := readEnds(append(bytes.Clone(whole), 0)); err == nil {
			t.Error("a file with trailing bytes was accepted")
		}
		var unknown *snapshot.UnknownError
		if _, err := readEnds(snapshot.WithVersion(whole, 2)); !errors.As(err, &unknown) {
			t.Errorf("file of format version 2: got %v, want an UnknownError", err)
		}
	}
}
