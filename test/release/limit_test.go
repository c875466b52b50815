//go:build full

package release

import (
	"bytes"
	"slices"
	"strings"

	"paxos/internal/kv"
	"paxos/paxos"
)

// These are helpers for the stored fixtures in testdata, which must hold every kind of command. kv.Limit is the command
// by which a learner reports how large its state may grow.
//
// largeHistoryRequests make the history so large that the learner proposes its limit, which the snapshots then hold.
// Each request is a method, a path, an idempotency key or "-", and a body.
var largeHistoryRequests = []string{"PUT /kv/ballast - " + strings.Repeat("b", 64<<10), "DELETE /kv/ballast - "}

// journalLimit is the limit that the stored journal holds.
var journalLimit = kv.Limit{Learner: "learner1", Bytes: 123_456_789}

// lacksLimit reports whether the journal's records lack the command with journalLimit, in the encoding of any cluster
// version.
func lacksLimit(records []paxos.Record) bool {
	compacting := journalLimit // from paxos.CompactionVersion on
	compacting.Compacts = true
	onDisk := compacting // the last field varies with the disk, so compare the rest
	onDisk.DiskBytes = 1
	onDiskHead := bytes.TrimSuffix(kv.Encode(onDisk), []byte{1})
	isLimit := func(c paxos.Command) bool {
		return bytes.Equal(c.Body, kv.Encode(journalLimit)) || bytes.Equal(c.Body, kv.Encode(compacting)) ||
			bytes.HasPrefix(c.Body, onDiskHead)
	}
	return !slices.ContainsFunc(records, func(r paxos.Record) bool {
		accepted, _ := r.(paxos.AcceptedRecord)
		return slices.ContainsFunc(accepted.Proposals, func(p paxos.Proposal) bool {
			return slices.ContainsFunc(p.Value.Commands, isLimit)
		})
	})
}
