//go:build full

package release

import (
	"bytes"
	"net/http"
	"net/url"
	"slices"

	"paxos/kv"
	"paxos/paxos"
)

// flatNumbers are those of the commands kv.Flat and kv.Renew.
var flatNumbers = []byte{32, 33}

// proposeFlat gives the commands of the front ends for etcd and Consul, in a session of their own. They write a name
// that is escaped, its annotation and a key that is not UTF-8, and they renew two leases.
func (m *mixed) proposeFlat(session paxos.SessionID, name string) {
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
		return lacks(m.answer("learner1 /read?key="+url.QueryEscape(escaped)), `{"value":"escaped"}`)
	})
}

// proposeOwners gives the commands of paxos.OwnersVersion: it gives a lease an owner, and changes users under the guard
// of root's login.
func (m *mixed) proposeOwners(session paxos.SessionID) {
	m.t.Helper()
	owner := kv.Put{Key: kv.OwnerKey(kv.Root, 0xa1), Lease: 0xa1}
	m.proposeAsRoot(session, kv.Encode(kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Put: &owner}}}}),
		kv.Encode(kv.AddUser{Name: "leaves"}), kv.Encode(kv.KeepRootLogin(kv.DeleteUser{Name: "leaves"})))
}

// proposeAsRoot opens a session, and proposes commands in it.
func (m *mixed) proposeAsRoot(session paxos.SessionID, bodies ...[]byte) {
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

// lacksFlat reports whether records lack one of these commands, as root gives it.
func lacksFlat(records []paxos.Record) bool {
	root := kv.AppendAs(nil, kv.Identity{User: kv.Root}, nil)
	var given []byte
	for _, r := range records {
		accepted, _ := r.(paxos.AcceptedRecord)
		for _, p := range accepted.Proposals {
			for _, c := range p.Value.Commands {
				if body, is := bytes.CutPrefix(c.Body, root); is {
					given = append(given, body[1])
				}
			}
		}
	}
	return slices.ContainsFunc(flatNumbers, func(n byte) bool { return !slices.Contains(given, n) })
}
