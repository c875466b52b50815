package api

import "paxos/paxos"

// RestoreOp is the command "restore" in a list of commands sent to POST /kv. It writes an earlier value of a key back,
// in a new revision. Unlike a put, it accepts values as large as etcd's API does, and does not read the current key if
// its condition fails.
type RestoreOp struct {
	Key []byte `json:"key_base64"`
	RestoredValue
	// TTL, if not 0, is the key's time to live in milliseconds. It excludes Lease.
	TTL paxos.Number `json:"ttl_ms,omitempty"`
	// SeenAt is the store's revision at which the caller saw that the key had the revision Mod. The command fails if
	// the key was deleted after that.
	SeenAt paxos.Number `json:"seen_at,omitempty"`
	// Annotation is the key's annotation of the kind kv.Lasting, which outlives leases, or nil. It is written in the
	// same revision as the key.
	Annotation *RestoredValue `json:"annotation,omitempty"`
}

// RestoredValue is the new state of a key, and the condition for it.
type RestoredValue struct {
	Value []byte  `json:"value_base64"`
	Lease LeaseID `json:"lease,omitempty"`
	// Mod, if set, is the revision that the key must have. A missing key has the revision 0.
	Mod *paxos.Number `json:"mod_revision,omitempty"`
}

// RevisionRaise is the body of POST /revision. Before an import from another store, it raises this store's revision
// above the other store's revision, Above. See kv.Skip.
type RevisionRaise struct {
	Above paxos.Number `json:"above"`
	// Prefixes are the prefixes of the keys that will be imported, in the form that etcd's API uses.
	Prefixes [][]byte `json:"prefixes_base64"`
}

// KeyChange summarises the puts or the deletes that one revision made to the requested keys.
type KeyChange struct {
	Revision paxos.Number `json:"revision"`
	Type     string       `json:"type"` // "put" or "delete"
	// Key is the first key. JSON has KeyBase64 instead if the key is not UTF-8.
	Key       string `json:"key"`
	KeyBase64 []byte `json:"key_base64,omitempty"`
	Keys      int    `json:"keys"` // how many keys changed
	// User made the change. It is empty if the store had no users, or if the source does not know.
	User string `json:"user,omitempty"`
	// Expired reports that the keys' lease ran out.
	Expired bool `json:"expired,omitempty"`
}

// KeyChanges is the answer to GET /changes.
type KeyChanges struct {
	Changes []KeyChange `json:"changes"` // the oldest first
	// More reports that the history has earlier changes. Those below Compacted are no longer kept.
	More      bool         `json:"more"`
	Compacted paxos.Number `json:"compacted"`
}
