//go:build full

package release

import (
	"net/http"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// These helpers put the commands that paxos.CredentialsVersion added into the stored fixtures in testdata, and check
// the state that they leave. The fixtures have them twice, for the users below.
const (
	snapshotUser = "in-a-snapshot"
	journalUser  = "in-the-journal"
)

// deletedAt is the time that the stored commands carry.
const deletedAt kv.UnixMillis = 1_800_000_000_000

// endedCredential returns the token and the certificate of a user that the fixtures have ended.
func endedCredential(user string) kv.Credential {
	c := kv.Credential{Token: kv.TokenID{Expires: deletedAt + 1000, Nonce: 7}}
	copy(c.Certificate[:], user)
	return c
}

// proposeCredentials adds a user under a deleted name, keeps its old password, and ends its token and its certificate.
// It also leaves a deleted name, and waits until the learner has ended the old password of a further user.
func (m *mixedCluster) proposeCredentials(session paxos.SessionID, user string) {
	m.t.Helper()
	ended, gone, brief := endedCredential(user), user+"-gone", user+"-brief"
	var bodies [][]byte
	for _, command := range []any{
		kv.AddUser{Name: user},
		kv.DeleteUser{Name: user, Now: deletedAt},
		kv.AddUser{Name: user, Hash: "old"},
		kv.ChangePassword{Name: user, Hash: "new", KeepOld: kv.MaxKeepOld},
		kv.EndToken{User: user, Token: ended.Token, Now: deletedAt},
		kv.RevokeCertificate{User: user, Key: ended.Certificate, Now: deletedAt},
		kv.AddUser{Name: gone},
		kv.DeleteUser{Name: gone, Now: deletedAt},
		kv.AddUser{Name: brief, Hash: "old"},
		kv.ChangePassword{Name: brief, Hash: "new", KeepOld: 1},
	} {
		bodies = append(bodies, kv.Encode(command))
	}
	m.proposeAs(kv.Identity{User: kv.Root, Credential: kv.Credential{Token: ended.Token}}, session, bodies...)
	m.await("learner1", "the brief old password has ended", func(paxos.NodeID) string {
		users := m.users()
		if _, _, isKept := users.OldLogin(brief); isKept || users.Check(kv.Identity{User: brief}) != nil {
			return "it has not"
		}
		return ""
	})
}

// checkCredentials checks that learner1 has the state that proposeCredentials leaves.
func (m *mixedCluster) checkCredentials(user string) {
	m.t.Helper()
	users, ended := m.users(), endedCredential(user)
	for credential, isValid := range map[kv.Credential]bool{
		{}:                               true,
		{Token: ended.Token}:             false,
		{Certificate: ended.Certificate}: false,
	} {
		if fail := users.Check(kv.Identity{User: user, Credential: credential}); (fail == nil) != isValid {
			m.t.Errorf("%s with %+v: %v; want valid = %t", user, credential, fail, isValid)
		}
	}
	if _, hash, _ := users.OldLogin(user); hash != "old" {
		m.t.Errorf("the old password of %s has the hash %q", user, hash)
	}
	if _, _, isKept := users.OldLogin(user + "-brief"); isKept {
		m.t.Errorf("%s-brief has its old password again", user)
	}
	if after := users.CertificatesAfter(user); after != deletedAt {
		m.t.Errorf("%s accepts certificates from %d on, want %d", user, after, deletedAt)
	}
}

// users returns the users in the present state of learner1.
func (m *mixedCluster) users() *kv.Users {
	m.t.Helper()
	request, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, m.At("learner1", "/snapshot?latest"), nil)
	testutil.Must(m.t, err)
	request.SetBasicAuth("root", rootPassword)
	response, err := m.HTTP.Do(request)
	testutil.Must(m.t, err)
	state, err := kv.Read(response.Body)
	testutil.Must(m.t, err, response.Body.Close())
	return state.Users()
}
