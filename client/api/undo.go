package api

import "paxos/paxos"

// RestoreOp is the command "restore" in a list of POST /kv. It puts a key back, with a revision of its own. Unlike a
// put, it takes a value as large as etcd's API does, and reads nothing if its condition fails.
type RestoreOp struct {
	Key []byte `json:"key_base64"`
	RestoredValue
	// SeenAt is the store's revision at which the key had the revision Mod. A later deletion fails the command.
	SeenAt paxos.Number `json:"seen_at,omitempty"`
	// Annotation is the key's kv.Lasting annotation, which is written in the same revision, or nil.
	Annotation *RestoredValue `json:"annotation,omitempty"`
}

// RestoredValue is the new state of a key, and the condition for it.
type RestoredValue struct {
	Value []byte  `json:"value_base64"`
	Lease LeaseID `json:"lease,omitempty"`
	// Mod, if set, is the revision that the key must have. A missing key has the revision 0.
	Mod *paxos.Number `json:"mod_revision,omitempty"`
}

// RevisionRaise is the body of POST /revision: see kv.Skip.
type RevisionRaise struct {
	Above paxos.Number `json:"above"`
	// Prefixes are those of the names that will be imported, as etcd's API has them.
	Prefixes [][]byte `json:"prefixes_base64"`
}

// KeyChange is the puts or the deletes of one revision, among the keys that were asked for.
type KeyChange struct {
	Revision paxos.Number `json:"revision"`
	Type     string       `json:"type"` // "put" or "delete"
	// Key is the first key. JSON has KeyBase64 instead if the key is not UTF-8.
	Key       string `json:"key"`
	KeyBase64 []byte `json:"key_base64,omitempty"`
	Keys      int    `json:"keys"`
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
