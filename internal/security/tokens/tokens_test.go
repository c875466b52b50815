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
// the first two.
func TestTokenNeedsTheClusterAndItsGossipKey(t *testing.T) {
	users, a, b := enabledUsers(t), []byte("first key"), []byte("second key")
	source := func(id byte, secrets ...[]byte) Source { return Source{paxos.ClusterID{id}, secrets} }
	var ids KeyIDs
	for name, tc := range map[string]struct {
		signer, verifier Source
		accepted         bool
	}{
		"the same keys":            {source(1, a), source(1, a), true},
		"without the gossip key":   {source(1, nil), source(1, a), false},
		"another cluster":          {source(2, a), source(1, a), false},
		"a key that is rotated in": {source(1, b, a), source(1, a, b), true},
		"a key that is removed":    {source(1, a), source(1, b), false},
	} {
		for _, credential := range []kv.Credential{{}, {Token: kv.TokenID{Expires: 5, Nonce: 6}}} {
			claims := Claims{kv.Identity{User: kv.Root, Generation: 3, Credential: credential}, time.UnixMilli(5)}
			token, signer := tc.signer.Keys(users).New(claims)
			got, key, err := tc.verifier.Keys(users).Read(token)
			if (err == nil && got == claims && key == signer) != tc.accepted {
				t.Errorf("%s: Read = %v, %v; want accepted = %v", name, got, err, tc.accepted)
			}
			if ids.Lacks(tc.verifier, signer) == tc.accepted {
				t.Errorf("%s: Lacks disagrees with Read", name)
			}
		}
	}
}
