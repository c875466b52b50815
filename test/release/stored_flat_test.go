//go:build full

package release

import (
	"bytes"
	"net/http"
	"net/url"
	"slices"

	"paxos/internal/kv"
	"paxos/paxos"
)

// These helpers put commands that REST cannot send into the stored fixtures in testdata, and check that a stored
// journal has them.
//
// frontEndOpcodes are the opcodes of kv.Flat, a transaction of the front ends for etcd and Consul, and kv.Renew, which
// renews leases.
var frontEndOpcodes = []byte{32, 33}

// proposeFrontEndCommands proposes the commands that the front ends for etcd and Consul use, in a new session. They
// write a key that needs escaping, its annotation and a key that is not UTF-8, and they renew two leases.
func (m *mixedCluster) proposeFrontEndCommands(session paxos.SessionID, name string) {
	m.t.Helper()
	escaped := kv.FlatKey("locks/" + name)
	flat := kv.Flat{Txn: kv.Txn{Then: []kv.Op{
		{Put: &kv.Put{Key: escaped, Value: "escaped"}},
		{Put: &kv.Put{Key: kv.Lasting.Key(escaped), Value: "\x2a", Lease: 0xa1}},
		{Put: &kv.Put{Key: "\xff\x00" + name, Value: "binary"}},
		{Range: &kv.Range{Span: kv.Prefix("nodes/"), Sort: kv.Sort{By: kv.SortByMod}, Filter: kv.Filter{MinMod: 2}}},
	}}}
	m.proposeAsRoot(session, kv.Encode(kv.Renew{IDs: []kv.LeaseID{0xa1, 0xa3}}), kv.Encode(flat))
	m.await("learner1", "the flat transaction is applied", func(paxos.NodeID) string {
		return jsonMismatch(m.query("learner1 /read?key="+url.QueryEscape(escaped)), `{"value":"escaped"}`)
	})
}

// proposeOwners proposes the commands that the cluster version paxos.OwnersVersion added: one gives a lease an owner,
// and one deletes a user on the condition that root can still log in.
func (m *mixedCluster) proposeOwners(session paxos.SessionID) {
	m.t.Helper()
	owner := kv.Put{Key: kv.OwnerKey(kv.Root, 0xa1), Lease: 0xa1}
	m.proposeAsRoot(session, kv.Encode(kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Put: &owner}}}}),
		kv.Encode(kv.AddUser{Name: "leaves"}), kv.Encode(kv.KeepRootLogin(kv.DeleteUser{Name: "leaves"})))
}

// journalKey is the key of the conditional puts that follow the last snapshot.
const journalKey = "conditional/in the journal"

// conditionalBundle returns a bundle of conditional puts, which the cluster version paxos.MachinesVersion added. It
// creates a key and updates it; its last part fails.
func conditionalBundle(key string) []byte {
	put := func(version uint64, value string) kv.Part {
		return kv.Part{Body: kv.Encode(kv.Flat{Txn: kv.Txn{
			If:   []kv.Compare{{Span: kv.Span{Key: key}, Target: kv.TargetVersion, Number: version}},
			Then: []kv.Op{{Put: &kv.Put{Key: key, Value: value}}},
			Else: []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: key}}}},
		}})}
	}
	return kv.Encode(kv.Bundle{put(0, "created"), put(1, "updated"), put(1, "too late")})
}

func (m *mixedCluster) proposeConditional(session paxos.SessionID, key string) {
	m.t.Helper()
	m.proposeAsRoot(session, conditionalBundle(key))
	m.await("learner1", "the conditional puts are applied", func(paxos.NodeID) string {
		return jsonMismatch(m.query("learner1 /read?key="+url.QueryEscape(key)), `{"value":"updated"}`)
	})
}

// proposeAsRoot opens a session, and proposes commands in it.
func (m *mixedCluster) proposeAsRoot(session paxos.SessionID, bodies ...[]byte) {
	m.t.Helper()
	commands := []paxos.Command{{Session: session, Sequence: 1, Body: kv.Encode(kv.Open{})}}
	for i, body := range bodies {
		commands = append(commands, paxos.Command{Session: session, Sequence: paxos.Sequence(i + 2),
			Body: kv.AppendAs(nil, kv.Identity{User: kv.Root}, body)})
	}
	status, text, err := m.Post("proposer1", "/propose?timeout=30s", map[string]any{"commands": commands})
	if err != nil || status != http.StatusOK {
		m.t.Fatalf("/propose: %d %s, %v", status, text, err)
	}
}

// lacksFrontEndCommands reports whether records lack a command of root with one of frontEndOpcodes.
func lacksFrontEndCommands(records []paxos.Record) bool {
	return slices.ContainsFunc(frontEndOpcodes, func(n byte) bool {
		return !slices.ContainsFunc(rootCommands(records), func(body []byte) bool { return body[1] == n })
	})
}

// lacksConditional reports whether records lack the conditional puts of journalKey.
func lacksConditional(records []paxos.Record) bool {
	want := conditionalBundle(journalKey)
	return !slices.ContainsFunc(rootCommands(records), func(body []byte) bool { return bytes.Equal(body, want) })
}

// rootCommands returns the bodies of root's commands in records.
func rootCommands(records []paxos.Record) (bodies [][]byte) {
	root := kv.AppendAs(nil, kv.Identity{User: kv.Root}, nil)
	for _, r := range records {
		accepted, _ := r.(paxos.AcceptedRecord)
		for _, p := range accepted.Proposals {
			for _, c := range p.Value.Commands {
				if body, isRoot := bytes.CutPrefix(c.Body, root); isRoot {
					bodies = append(bodies, body)
				}
			}
		}
	}
	return bodies
}

func lacksChecksums(records []paxos.Record) bool {
	return !slices.ContainsFunc(records, func(r paxos.Record) bool {
		accepted, _ := r.(paxos.AcceptedRecord)
		return slices.ContainsFunc(accepted.Proposals, func(p paxos.Proposal) bool { return p.Value.Checksums })
	})
}
