package api

import (
	"time"

	"paxos/paxos"
)

// Disk is a node's disk usage, in bytes.
type Disk struct {
	// Full reports that little space is left. A full acceptor accepts only commands that free
	// space. A full learner cannot write its next snapshot.
	Full bool `json:"full"`
	// Used, Size and Free describe whichever fills up first: the file system, or the journal with
	// its limit --disk-limit-bytes.
	Used paxos.Number `json:"used"`
	Size paxos.Number `json:"size"`
	Free paxos.Number `json:"free"`
	// Path is the node's data directory. Why says what is full and how to fix it, or is empty.
	Path string `json:"path"`
	Why  string `json:"why,omitempty"`
	// Cluster is the cluster recorded on a learner's disk, even before the acceptors confirm it. It
	// is nil if there is none.
	Cluster *paxos.ClusterID `json:"cluster,omitempty"`
	// State is the size of a learner's state, and about that of a snapshot.
	State paxos.Number `json:"state_bytes,omitempty"`
	// StateFull says why a learner's state is over its limit, or is empty. Only deletes and compaction are accepted.
	StateFull string `json:"state_full,omitempty"`
	// Volume identifies the file system: learners that share one report the same Volume. It may be empty.
	Volume string `json:"volume,omitempty"`
	// LostValues counts the keys whose value is damaged on a learner's disk, and for which no other learner has sent a
	// copy. LostKeys lists the first of these keys, quoted, unless the store needs a login or a certificate. If the
	// learner waits for a value, its key comes first.
	LostValues int      `json:"lost_values,omitempty"`
	LostKeys   []string `json:"lost_keys,omitempty"`
	// Saved is when a learner wrote its newest snapshot, if that is known.
	Saved time.Time `json:"saved,omitzero"`
	// SavesWithin is the longest time, in seconds, from applying a write to having it on the learner's disk.
	SavesWithin int `json:"saves_within_seconds,omitempty"`
}

// Losses lists the values that are damaged on a learner's disk, and for which no other learner has sent a copy.
type Losses struct {
	// Waits reports that the learner cannot apply its next slot without a damaged value. Values lists that value once
	// the other learners have failed to send it.
	Waits bool `json:"waits"`
	// Values has at most 1,000 values. The value that the learner waits for comes first.
	Values []LostValue `json:"values"`
}

// LostValue names the value that a key got at a revision.
type LostValue struct {
	Key      []byte       `json:"key_base64"`
	Revision paxos.Number `json:"revision"`
	Hash     paxos.Number `json:"hash"` // XXH64
	// Current reports that the key still has this value, and Awaited that the next slot needs it.
	Current bool `json:"current"`
	Awaited bool `json:"awaited"`
}
