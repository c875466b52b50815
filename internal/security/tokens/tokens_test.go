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

func TestTokenNeedsTheClusterAndItsGossipKey(t *testing.T) {
	users, a, b := enabledUsers(t), []byte("first key"), []byte("second key")
	id, old := paxos.ClusterID{1}.Marked(), paxos.TokensVersion-1
	source := func(id paxos.ClusterID, version paxos.Number, secrets ...[]byte) Keys {
		return Source{id, version, secrets}.Keys(users)
	}
	fromBackup, current := Keys{[]byte(users.TokenKey())}, source(id, paxos.TokensVersion, a)
	for name, tc := range map[string]struct {
		signs, reads Keys
		accepted     bool
	}{
		"the same":             {current, current, true},
		"a backup":             {fromBackup, current, false},
		"a backup with the id": {source(id, paxos.TokensVersion, nil), current, false},
		"a copy with the key":  {source(paxos.ClusterID{2}, paxos.TokensVersion, a), current, false},
		"a key that is rotated in": {source(id, paxos.TokensVersion, b, a),
			source(id, paxos.TokensVersion, a, b), true},
		"a key that is removed":      {current, source(id, paxos.TokensVersion, b), false},
		"from the last release":      {fromBackup, source(id, old, a), true},
		"to the last release":        {source(id, old, a), fromBackup, true},
		"to a learner that lags":     {current, source(id, old, a), true},
		"a closed cluster, unraised": {fromBackup, source(id.Closed(), old, a), false},
	} {
		identity := kv.Identity{User: kv.Root, Generation: 3}
		got, _, err := tc.reads.Read(tc.signs.New(identity, time.Now()))
		if (err == nil && got == identity) != tc.accepted {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}
