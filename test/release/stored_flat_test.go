//go:build full

package release

import (
	"bytes"
	"net/http"
	"net/url"
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/kv"
	"paxos/paxos"
)

// These helpers put commands that REST cannot send into the stored fixtures in testdata, and check that a stored
// journal has them.

// journalOpcodes lists opcodes by the cluster version that added them. The stored journals of that version and of all
// later ones must have a command with each.
var journalOpcodes = map[paxos.Number][]byte{
	paxos.MembersVersion:     {32, 33},                 // kv.Flat and kv.Renew
	paxos.QuotaVersion:       {39, 40, 41},             // kv.Skip, kv.Quota and kv.RemoveQuota
	paxos.CredentialsVersion: {42, 43, 44, 45, 46, 47}, // see proposeCredentials
}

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

func (m *mixedCluster) proposeAsRoot(session paxos.SessionID, bodies ...[]byte) {
	m.t.Helper()
	m.proposeAs(kv.Identity{User: kv.Root}, session, bodies...)
}

// proposeAs opens a session, and proposes a user's commands in it.
func (m *mixedCluster) proposeAs(user kv.Identity, session paxos.SessionID, bodies ...[]byte) {
	m.t.Helper()
	commands := []paxos.Command{{Session: session, Sequence: 1, Body: kv.Encode(kv.Open{})}}
	for i, body := range bodies {
		commands = append(commands, paxos.Command{Session: session, Sequence: paxos.Sequence(i + 2),
			Body: kv.AppendAs(nil, user, body)})
	}
	status, text, err := m.Post("proposer1", "/propose?timeout=30s", map[string]any{"commands": commands})
	if err != nil || status != http.StatusOK {
		m.t.Fatalf("/propose: %d %s, %v", status, text, err)
	}
}

// missingOpcodes returns the journalOpcodes that the records of a cluster version lack.
func missingOpcodes(records []paxos.Record, version paxos.Number) (missing []byte) {
	for since, opcodes := range journalOpcodes {
		if since <= version {
			missing = append(missing, opcodes...)
		}
	}
	for _, body := range commandBodies(records) {
		missing = slices.DeleteFunc(missing, func(opcode byte) bool { return len(body) > 1 && opcode == body[1] })
	}
	return missing
}

// lacksConditional reports whether records lack the conditional puts of journalKey.
func lacksConditional(records []paxos.Record) bool {
	want := conditionalBundle(journalKey)
	return !slices.ContainsFunc(commandBodies(records), func(body []byte) bool { return bytes.Equal(body, want) })
}

// commandBodies returns the bodies of the commands in records. A user's command is there with and without its user.
func commandBodies(records []paxos.Record) (bodies [][]byte) {
	for _, r := range records {
		accepted, _ := r.(paxos.AcceptedRecord)
		for _, p := range accepted.Proposals {
			for _, c := range p.Value.Commands {
				if bodies = append(bodies, c.Body); kv.HasUser(c.Body) {
					bodies = append(bodies, withoutUser(c.Body))
				}
			}
		}
	}
	return bodies
}

// withoutUser returns the body that was passed to kv.AppendAs.
func withoutUser(body []byte) []byte {
	const opAsCredential = 42
	r := codec.NewReader(body[2:])
	r.String("user")
	r.Uint("generation")
	if body[1] == opAsCredential {
		kv.ReadCredential(&r)
	}
	return r.Rest()
}

func lacksChecksums(records []paxos.Record) bool {
	return !slices.ContainsFunc(records, func(r paxos.Record) bool {
		accepted, _ := r.(paxos.AcceptedRecord)
		return slices.ContainsFunc(accepted.Proposals, func(p paxos.Proposal) bool { return p.Value.Checksums })
	})
}
