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
	fromBackup, present := Keys{[]byte(users.TokenKey())}, source(id, paxos.TokensVersion, a)
	for name, x := range map[string]struct {
		signs, reads Keys
		accepted     bool
	}{
		"the same":             {present, present, true},
		"a backup":             {fromBackup, present, false},
		"a backup with the id": {source(id, paxos.TokensVersion, nil), present, false},
		"a copy with the key":  {source(paxos.ClusterID{2}, paxos.TokensVersion, a), present, false},
		"a key that is rotated in": {source(id, paxos.TokensVersion, b, a),
			source(id, paxos.TokensVersion, a, b), true},
		"a key that is removed":      {present, source(id, paxos.TokensVersion, b), false},
		"from the last release":      {fromBackup, source(id, old, a), true},
		"to the last release":        {source(id, old, a), fromBackup, true},
		"to a learner that lags":     {present, source(id, old, a), true},
		"a closed cluster, unraised": {fromBackup, source(id.Closed(), old, a), false},
	} {
		who := kv.Identity{User: kv.Root, Generation: 3}
		got, _, err := x.reads.Read(x.signs.New(who, time.Now()))
		if (err == nil && got == who) != x.accepted {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}
