//go:build full

package rules

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"strings"
	"time"

	"paxos/client"
	"paxos/gossip"
)

// An ending says how a credential ends.
type ending struct {
	of     credential
	by     func()     // acts at another node than the one that the way calls
	spares credential // of the same user, and must go on; none if it is zero
}

// ends checks that a credential ends while it is in use: cached at the node, and on an open connection or stream.
//
// The watch gets a user of its own, so that no refused request can be what tells the node to end it.
func (t *trial) ends(want verdict, arrange func() ending) {
	t.t.Helper()
	e := arrange()
	ended, spared := t.as(e.of), t.asIfAny(e.spares)
	ended.hasAccess(ok)
	spared.hasAccess(ok)
	e.by()
	ended.writes(t.key, want)
	ended.reads(client.One(t.key), want)
	spared.hasAccess(ok)
	if ended.adapter.watch == nil {
		return
	}

	t.addUser()
	e = arrange()
	endedWatch := t.as(e.of).watches(client.Prefix(t.home), ok)
	sparedWatch := t.asIfAny(e.spares).watches(client.Prefix(t.home), ok)
	e.by()
	endedWatch.ends()
	sparedWatch.goesOn()
}

// asIfAny is like as, but returns a caller that makes no requests for the zero credential.
func (t *trial) asIfAny(c credential) caller {
	if c.user == "" {
		return caller{trial: t}
	}
	return t.as(c)
}

func (t *trial) deleteUser() { t.done(t.operator.DeleteUser(t.ctx, t.user)) }

// replaceUser deletes the user, and adds another one with the same name and rights.
func (t *trial) replaceUser() {
	t.deleteUser()
	t.done(t.operator.AddUser(t.ctx, t.user, ""))
	t.done(t.operator.GrantRole(t.ctx, t.user, t.user))
}

// laterCertificate returns a certificate that is not backdated, and so is younger than all that has happened.
func (t *trial) laterCertificate() credential {
	t.Sleep(time.Second) // a certificate's times have whole seconds
	template := x509.Certificate{Subject: pkix.Name{CommonName: t.user}}
	template.NotBefore, template.NotAfter = time.Now(), time.Now().Add(time.Hour)
	return credential{user: t.user, certificate: []tls.Certificate{t.Authority.Issue(t.t, template)}}
}

func (t *trial) logOut(token credential) { t.done(t.clientAtTheOperatorsNode(token).Logout(t.ctx)) }

func (t *trial) revoke(c credential) {
	t.done(t.operator.RevokeCertificate(t.ctx, c.certificate[0].Leaf))
}

// replaceGossipKey takes the three steps of docs/operate/security.md.
func (t *trial) replaceGossipKey() {
	text, err := os.ReadFile(t.GossipKeyFile)
	t.must(err)
	old, next := strings.TrimSpace(string(text)), strings.TrimSpace(gossip.NewKey())
	for _, keys := range [][]string{{old, next}, {next, old}, {next}} {
		t.must(os.WriteFile(t.GossipKeyFile, []byte(strings.Join(keys, "\n")), 0o600))
		t.Sleep(1100 * time.Millisecond) // nodes read the file every second
	}
}
