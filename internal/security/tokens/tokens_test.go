package tokens

import (
	"strings"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func enabledUsers(t *testing.T) *kv.Users {
	importer := kv.NewImporter()
	for _, command := range []any{kv.AddUser{Name: kv.Root}, kv.GrantRole{User: kv.Root, Role: kv.Root},
		kv.EnableUsers{TokenKey: strings.Repeat("k", kv.TokenKeyBytes)}} {
		testutil.Must(t, importer.ChangeUsers(command))
	}
	view, _ := importer.Finish(1)
	return view.Users()
}

// The signing key is derived from a key in the replicated state, the cluster's id and the gossip key. A backup has only
// the first two. Before paxos.TokensVersion, tokens signed with the state's key alone are still accepted.
func TestTokenNeedsTheClusterAndItsGossipKey(t *testing.T) {
	users, a, b := enabledUsers(t), []byte("first key"), []byte("second key")
	id, old := paxos.ClusterID{1}.Marked(), paxos.TokensVersion-1
	source := func(id paxos.ClusterID, version paxos.Number, secrets ...[]byte) Keys {
		return Source{id, version, secrets}.Keys(users)
	}
	fromBackup, current := Keys{[]byte(users.TokenKey())}, source(id, paxos.TokensVersion, a)
	for name, tc := range map[string]struct {
		signer, verifier Keys
		accepted         bool
	}{
		"the same keys":          {current, current, true},
		"forged from a backup":   {fromBackup, current, false},
		"without the gossip key": {source(id, paxos.TokensVersion, nil), current, false},
		"another cluster":        {source(paxos.ClusterID{2}, paxos.TokensVersion, a), current, false},
		"a key that is rotated in": {source(id, paxos.TokensVersion, b, a),
			source(id, paxos.TokensVersion, a, b), true},
		"a key that is removed":       {current, source(id, paxos.TokensVersion, b), false},
		"signed by the old release":   {fromBackup, source(id, old, a), true},
		"read by the old release":     {source(id, old, a), fromBackup, true},
		"read by a lagging learner":   {current, source(id, old, a), true},
		"closed cluster, old version": {fromBackup, source(id.Closed(), old, a), false},
	} {
		identity := kv.Identity{User: kv.Root, Generation: 3}
		got, _, err := tc.verifier.Read(tc.signer.New(identity, time.Now()))
		if (err == nil && got == identity) != tc.accepted {
			t.Errorf("%s: Read = %v, %v; want accepted = %v", name, got, err, tc.accepted)
		}
	}
}
