package kv_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// credentialsBed has the users root, ann and bob. It checks after each command that the state survives a snapshot.
type credentialsBed struct {
	*testbed
	sequencer
	now paxos.LogTime
}

var asRoot = kv.Identity{User: kv.Root}

func newCredentialsBed(t *testing.T, version paxos.Number) *credentialsBed {
	b := &credentialsBed{testbed: newTestbed(t), now: 1}
	for v := paxos.FirstVersion + 1; v <= version; v++ {
		b.applyOne(1, maintenanceCommand(kv.Raise{Version: v}))
	}
	for _, c := range []any{kv.AddUser{Name: kv.Root}, kv.GrantRole{User: kv.Root, Role: kv.Root},
		kv.AddUser{Name: "ann", Hash: "first"}, kv.AddUser{Name: "bob"},
		kv.EnableUsers{TokenKey: strings.Repeat("k", kv.TokenKeyBytes)}} {
		b.want("", asRoot, c)
	}
	return b
}

// submit applies a command, and returns the code of its failure, or "".
func (b *credentialsBed) submit(by kv.Identity, command any) string {
	b.t.Helper()
	c := b.command(kv.AppendAs(nil, by, kv.Encode(command)))
	if err := kv.Check(c); err != nil {
		b.t.Fatal(err)
	}
	_, encoded := kv.SplitOwner(b.applyOne(b.now, c).Result)
	result, err := kv.DecodeResult(encoded)
	if err != nil {
		b.t.Fatal(err)
	} else if result.Failure != nil {
		return result.Failure.Code
	}
	return ""
}

// want applies a command, checks the code of its failure, and continues from a snapshot.
func (b *credentialsBed) want(code string, by kv.Identity, command any) {
	b.t.Helper()
	if got := b.submit(by, command); got != code {
		b.t.Fatalf("%+v sends %#v: got the failure %q, want %q", by, command, got, code)
	}
	state := b.encodedState()
	view, err := kv.Read(bytes.NewReader(state))
	if err != nil || b.m.Restore(view) != nil || !bytes.Equal(state, b.encodedState()) {
		b.t.Fatalf("the state does not survive a snapshot: %v", err)
	}
}

// wantValid checks whether logins may send a command, and whether they may read.
func (b *credentialsBed) wantValid(isValid bool, logins ...kv.Identity) {
	b.t.Helper()
	for _, id := range logins {
		_, readFailure := b.m.As(id)
		if code := b.submit(id, kv.Txn{}); (code == "") != isValid || (readFailure == nil) != isValid {
			b.t.Errorf("%+v: the command fails with %q, and the read with %v; want valid = %v", id, code, readFailure,
				isValid)
		}
	}
}

// login returns the current identity of a user with a credential.
func (b *credentialsBed) login(name string, c kv.Credential) kv.Identity {
	id, _, _ := b.m.Users().Login(name)
	id.Credential = c
	return id
}

func tokenNumber(n int) kv.Credential {
	return kv.Credential{Token: kv.TokenID{Expires: hour, Nonce: uint64(n)}}
}

func endOf(id kv.Identity) kv.EndToken { return kv.EndToken{User: id.User, Token: id.Credential.Token} }

func TestEndTokenEndsOnlyThatToken(t *testing.T) {
	b := newCredentialsBed(t, paxos.CredentialsVersion)
	first, second := b.login("ann", tokenNumber(2)), b.login("ann", tokenNumber(1))
	b.want(kv.FailDenied, b.login("bob", kv.Credential{}), endOf(first))
	b.want("", first, endOf(first))
	b.wantValid(false, first)
	b.wantValid(true, second, b.login("ann", kv.Credential{}))
	b.want("", second, endOf(second))
	b.wantValid(false, first, second)
}

func TestEndedTokensAreBounded(t *testing.T) {
	b := newCredentialsBed(t, paxos.CredentialsVersion)
	fill := func() (extra kv.Identity) {
		for i := range kv.MaxEndedTokens {
			if code := b.submit(asRoot, endOf(b.login("ann", tokenNumber(i)))); code != "" {
				t.Fatalf("token %d: %s", i, code)
			}
		}
		return b.login("ann", tokenNumber(kv.MaxEndedTokens))
	}
	extra := fill()
	end := endOf(extra)
	end.Now = 2 * hour // another node's clock may be an hour behind
	b.want(kv.FailUsers, extra, end)
	b.want("", extra, kv.EndToken{User: "ann"})
	b.wantValid(false, extra)
	b.wantValid(true, b.login("ann", tokenNumber(0)))

	extra = fill()
	end.Now++
	b.want("", extra, end) // the others have expired
}

func TestRevokedCertificateEndsWithItsTokensForEver(t *testing.T) {
	b := newCredentialsBed(t, paxos.CredentialsVersion)
	stolen, other := kv.Credential{Certificate: kv.Fingerprint{1}}, kv.Credential{Certificate: kv.Fingerprint{2}}
	revoke := kv.RevokeCertificate{User: "bob", Key: stolen.Certificate, Now: 5}
	b.want(kv.FailDenied, b.login("bob", other), revoke)
	b.want("", asRoot, revoke)
	b.want("", asRoot, revoke)
	b.wantValid(true, b.login("bob", other))
	b.want("", asRoot, kv.DeleteUser{Name: "bob", Now: 6})
	b.want("", asRoot, kv.AddUser{Name: "bob"})
	token := kv.Credential{Token: tokenNumber(1).Token, Certificate: stolen.Certificate}
	b.wantValid(false, b.login("bob", stolen), b.login("bob", token))
	b.want("", asRoot, kv.DisableUsers{})
	b.want(kv.FailNotRevocable, asRoot, revoke)
}

func TestDeletionIsRememberedForTheNextUserOfThatName(t *testing.T) {
	b := newCredentialsBed(t, paxos.CredentialsVersion)
	replaceBob := func(now, want kv.UnixMillis) {
		t.Helper()
		b.want("", asRoot, kv.DeleteUser{Name: "bob", Now: now})
		b.want("", asRoot, kv.AddUser{Name: "bob"})
		if got := b.m.Users().CertificatesAfter("bob"); got != want {
			t.Errorf("after a deletion at %d, certificates count from %d, want %d", now, got, want)
		}
	}
	replaceBob(20, 20)
	replaceBob(10, 20) // this node's clock is behind
	b.want("", asRoot, kv.DeleteUser{Name: "bob", Now: 30})
	for i := range kv.MaxUsers { // more names than the state remembers
		name := fmt.Sprint(i)
		b.submit(asRoot, kv.AddUser{Name: name})
		b.submit(asRoot, kv.DeleteUser{Name: name, Now: 25})
	}
	b.want("", asRoot, kv.AddUser{Name: "bob"})
	replaceBob(1, 30)
	if size := len(b.encodedState()); size > 10_000 {
		t.Errorf("the state has %d bytes after many deletions", size)
	}
}

func TestOldPasswordEndsWhenItIsDue(t *testing.T) {
	b := newCredentialsBed(t, paxos.CredentialsVersion)
	old, keep := b.login("ann", kv.Credential{}), kv.ChangePassword{Name: "ann", Hash: "second", KeepOld: hour}
	b.want("", asRoot, keep)
	b.want(kv.FailTwoPasswords, asRoot, keep)
	current := b.login("ann", kv.Credential{})
	b.wantValid(true, old, current)
	if _, hash, _ := b.m.Users().OldLogin("ann"); hash != "first" || len(b.m.Chores(hour, kv.History{})) > 0 {
		t.Fatalf("the old password is %q, or is due too early", hash)
	}
	chores := b.m.Chores(b.now+hour, kv.History{})
	if len(chores) != 1 {
		t.Fatalf("%d chores are due, want 1", len(chores))
	}
	chore := paxos.Command{Sequence: 1, Body: chores[0]}
	b.applyOne(b.now, chore)
	b.wantValid(false, old)
	b.wantValid(true, current)

	b.want("", asRoot, keep)
	b.applyOne(b.now, chore) // a late copy from another learner
	b.wantValid(true, current)
	b.want("", current, kv.EndToken{User: "ann"})
	kept, _, _ := b.m.Users().OldLogin("ann")
	b.wantValid(false, current)
	b.wantValid(true, kept)
	b.want("", asRoot, kv.ChangePassword{Name: "ann", Hash: "second"})
	b.wantValid(false, kept)
}

func TestUserChangesOwnPasswordOnlyWithTheCurrentOne(t *testing.T) {
	b := newCredentialsBed(t, paxos.CredentialsVersion)
	ann, bob := b.login("ann", kv.Credential{}), b.login("bob", kv.Credential{})
	b.want(kv.FailDenied, ann, kv.ChangePassword{Name: "ann", Hash: "x"})
	b.want(kv.FailDenied, ann, kv.ChangePassword{Name: "bob", Hash: "x", Proof: bob.Generation})
	b.want("", ann, kv.KeepRootLogin(kv.ChangePassword{Name: "ann", Hash: "x", KeepOld: hour, Proof: ann.Generation}))
	b.want(kv.FailDenied, ann, kv.ChangePassword{Name: "ann", Hash: "y", Proof: ann.Generation})
}

func TestCredentialCommandsNeedTheirVersion(t *testing.T) {
	b := newCredentialsBed(t, paxos.CredentialsVersion-1)
	for _, c := range []any{kv.EndToken{User: "ann"}, kv.RevokeCertificate{User: "ann", Key: kv.Fingerprint{1}},
		kv.DeleteUser{Name: "ann", Now: 1}, kv.KeepRootLogin(kv.ChangePassword{Name: "ann", KeepOld: hour})} {
		b.want(kv.FailVersion, asRoot, c)
	}
}
