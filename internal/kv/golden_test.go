package kv_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// The encodings must not change: other releases have written commands to logs, results to connections and states to
// disks.
func TestEncodingsMatchGoldenDigests(t *testing.T) {
	var encoded [][]byte
	for _, r := range sampleResults() {
		encoded = append(encoded, kv.EncodeResult(r))
	}
	b := newTestbed(t)
	for i, body := range sampleBodies() {
		b.applyOne(paxos.LogTime(i), paxos.Command{Session: 1, Sequence: paxos.Sequence(i + 10),
			Key:      fmt.Sprint("k", i%7),
			Admitted: b.m.Applied(), Body: body})
	}
	for _, c := range []struct {
		what, digest string
		forms        [][]byte
	}{
		{"commands", "f0a4b610e7be5822", sampleBodies()},
		{"results", "cee6975face9423d", encoded},
		{"the state", "104ce1e091bde56f", [][]byte{b.encodedState()}},
	} {
		if got := fmt.Sprintf("%x", sha256.Sum256(bytes.Join(c.forms, nil)))[:16]; got != c.digest {
			t.Errorf("%s: digest %s, want %s", c.what, got, c.digest)
		}
	}
}
