package paxos_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"testing"

	"github.com/cespare/xxhash/v2"

	"paxos/paxos"
)

// Nodes of different releases compare digests, so this test spells out the bytes that are hashed.
func TestDigestWithChecksumsReplacesOnlyLargeBodies(t *testing.T) {
	small, large := bytes.Repeat([]byte("s"), 4095), bytes.Repeat([]byte("l"), 4096)
	v := paxos.Value{Time: 9, Author: 7, Checksums: true,
		Commands: []paxos.Command{{Body: large}, {Body: small}, {Body: large}, {Body: []byte("tiny")}}}
	form := paxos.AppendRecord(nil, paxos.AcceptedRecord{Proposals: []paxos.Proposal{{Slot: 1, Value: v}}})
	form = form[len(paxos.AppendRecord(nil, paxos.AcceptedRecord{}))+1:]
	form = bytes.ReplaceAll(form, large, binary.BigEndian.AppendUint64(nil, xxhash.Sum64(large)))
	if want := paxos.Digest(sha256.Sum256(form)); v.Digest() != want {
		t.Errorf("the digest is %v, want %v", v.Digest(), want)
	}
}
