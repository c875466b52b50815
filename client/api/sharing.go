package api

import (
	"time"

	"paxos/paxos"
)

// Quota bounds the keys with a prefix. It is the body of PUT /quotas/PREFIX.
type Quota struct {
	// Label stands for the quota in /health and /metrics, which never show its prefix. If it is left out, a quota keeps
	// its label, and a new quota gets one such as quota-1.
	Label string       `json:"label,omitempty"`
	Bytes paxos.Number `json:"bytes"`
	Keys  paxos.Number `json:"keys,omitempty"` // 0 is no bound
}

// Usage is what some keys hold.
type Usage struct {
	Keys paxos.Number `json:"keys"`
	// Bytes counts the name and the value of each key, and 320 bytes more.
	Bytes paxos.Number `json:"bytes"`
	// History counts the earlier values and the deletions in the same way, until they are compacted.
	History paxos.Number `json:"history_bytes"`
}

// QuotaUsage is a quota, and what its prefix holds.
type QuotaUsage struct {
	Prefix string `json:"prefix"`
	Quota
	Used Usage `json:"used"`
}

// Percent returns the used part of the bytes or of the keys, whichever is larger.
func (q QuotaUsage) Percent() int {
	percent := 100 * q.Used.Bytes / max(q.Bytes, 1)
	if q.Keys > 0 {
		percent = max(percent, 100*q.Used.Keys/q.Keys)
	}
	return int(percent)
}

// Quotas is the answer to GET /quotas.
type Quotas struct {
	Quotas []QuotaUsage `json:"quotas"`
	Room   *Room        `json:"room,omitempty"` // nil from release 7
}

// Room is how many more bytes the whole store can take. History that gives way to new keys counts as free.
type Room struct {
	Memory paxos.Number `json:"memory_bytes"`
	Disk   paxos.Number `json:"disk_bytes"` // counts only once the values are on disk
	// Values says where the values are: in "memory", on "disk", or "auto", which is in memory until they are large.
	Values string `json:"values"`
}

// NamedUsage is the usage of a key, or of a folder: a prefix that ends with a slash.
type NamedUsage struct {
	Key       string `json:"key"`
	KeyBase64 Bytes  `json:"key_base64,omitempty"`
	Usage
}

// UsageReport is the answer to GET /usage/PREFIX.
type UsageReport struct {
	Total Usage `json:"total"`
	// Names counts the keys and folders directly below the prefix. Largest has those with the most bytes and history.
	Names   int          `json:"names"`
	Largest []NamedUsage `json:"largest"`
}

// QuotaAlert names a quota that is nearly used up, by its label.
type QuotaAlert struct {
	Label   string `json:"label"`
	Percent int    `json:"percent"`
}

// SlowRequest describes a request that took long. It has no value.
type SlowRequest struct {
	Time    time.Time    `json:"time"` // when it ended
	Node    paxos.NodeID `json:"node"`
	API     string       `json:"api"`    // "rest", "stream", "etcd" or "consul"
	Caller  string       `json:"caller"` // the user, or ""
	Address string       `json:"address"`
	Verb    string       `json:"verb"`
	// Keys has the first few of KeyCount keys, as text. A prefix ends with *, and a range has the form FROM..END.
	Keys     []string `json:"keys,omitempty"`
	KeyCount int      `json:"key_count"`
	Received int64    `json:"received_bytes"`
	Sent     int64    `json:"sent_bytes"`

	// Took is the whole time in milliseconds, and the next four fields are its steps. Cause names the longest step, or
	// is "node" for the time outside them.
	Took    int64  `json:"took_ms"`
	Turn    int64  `json:"turn_ms"`
	Quorum  int64  `json:"quorum_ms"`
	Learner int64  `json:"learner_ms"`
	Sending int64  `json:"sending_ms"`
	Cause   string `json:"cause"`

	RequestID   string `json:"request_id,omitempty"`
	Traceparent string `json:"traceparent,omitempty"`
	// Omitted counts the slow requests at this node since the one that is listed before.
	Omitted int `json:"omitted,omitempty"`
}

// SlowRequests is the answer to GET /slow.
type SlowRequests struct {
	Requests []SlowRequest `json:"requests"` // the oldest first
}
