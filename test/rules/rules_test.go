//go:build full

package rules

import (
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/security/auditlog"
)

var (
	etcdWays   = []string{"etcd", "etcd in a transaction", "etcd's gateway"}
	consulWays = []string{"Consul", "Consul in a transaction"}
	otherAPIs  = append(etcdWays, consulWays...)
)

var rules = []rule{
	// Rights.
	{name: "nobody enters without a credential", try: func(t *trial) {
		t.as(credential{}).hasAccess(noLogin)
		t.as(credential{token: "paxos_forged"}).hasAccess(noLogin)
	}},
	{name: "rights end at the bounds of their range", try: func(t *trial) {
		c := t.as(t.certificate())
		c.hasAccess(ok)
		c.reads(client.One(t.foreign), denied)
		c.writes(t.foreign, denied)
		c.deletes(client.One(t.foreign), denied)
		c.usesSpan(client.From(t.home, t.foreign), ok)
		c.usesSpan(client.From(t.home, t.foreign+"\x00"), denied) // one key more
		c.usesSpan(client.From(t.user, t.key), denied)            // begins outside
		c.usesSpan(client.From(t.key, "\x00"), denied)            // has no end
		c.usesSpan(client.Prefix(t.user), denied)                 // begins and ends outside
		c.reads(client.Prefix(""), denied)
		c.peeks(client.Prefix(""), denied)
	}},
	{name: "a prefix needs the right to all its keys", try: func(t *trial) {
		half := client.Permission{Key: t.foreign, End: t.foreign + "m", Access: "readwrite"}
		t.done(t.operator.GrantPermission(t.ctx, t.user, half))
		c := t.as(t.certificate())
		c.usesSpan(client.Prefix(t.home), ok)
		c.usesSpan(client.Prefix(t.foreign), denied)
	}},
	{name: "the right to read does not allow writes", try: func(t *trial) {
		t.grant("read", t.home)
		c := t.as(t.certificate())
		c.reads(client.One(t.key), ok)
		c.writes(t.key, denied)
		c.deletes(client.One(t.home+"missing"), denied)
	}},
	{name: "the right to write does not allow reads", try: func(t *trial) {
		t.grant("write", t.home)
		c := t.as(t.certificate())
		c.writes(t.key, ok)
		c.reads(client.One(t.key), denied)
		c.watches(client.Prefix(t.home), denied)
	}, except: []exception{
		{consulWays, denied, "a write reads the key first, to keep its flags and its lock"},
	}},
	{name: "a revoked right ends at once", try: func(t *trial) {
		t.ends(denied, func() ending {
			return ending{of: t.certificate(), by: func() { t.done(t.operator.RevokeRole(t.ctx, t.user, t.user)) }}
		})
	}},

	// Limits.
	{name: "a value has a limit", flags: []string{"--max-value-bytes=1000"}, try: func(t *trial) {
		c := t.as(t.certificate())
		c.writesValue(t.key, strings.Repeat("v", 1000), ok)
		c.writesValue(t.key, strings.Repeat("v", 1501), tooLarge)
	}},
	{name: "the limit of a value is exact", flags: []string{"--max-value-bytes=1000"}, try: func(t *trial) {
		t.as(t.certificate()).writesValue(t.key, strings.Repeat("v", 1001), tooLarge)
	}, except: []exception{
		{otherAPIs, ok, "they get 1.5 times the limit, so that the default equals etcd's"},
		{[]string{"paxosctl import and export"}, ok, "an import must take every value that an export can hold"},
	}},
	{name: "a key has a limit", flags: []string{"--max-key-bytes=64"}, try: func(t *trial) {
		c, longest := t.as(t.certificate()), t.home+strings.Repeat("k", 64-len(t.home))
		c.writes(longest, ok)
		c.writes(longest+"k", tooLarge)
	}, except: []exception{
		{consulWays, tooLarge, "the key of the annotation that holds Consul's flags is longer, and must fit too"},
	}},
	{name: "a quota refuses only growth of its prefix", try: func(t *trial) {
		t.done(t.operator.SetQuota(t.ctx, t.home, client.Quota{Bytes: 2000}))
		t.grant("readwrite", t.foreign)
		c, large := t.as(t.certificate()), strings.Repeat("v", 1000)
		c.writesValue(t.home+"first", large, ok)
		c.writesValue(t.home+"second", large, overQuota)
		c.writesValue(t.foreign, large, ok)
		c.deletes(client.One(t.key), ok)
	}},

	// The audit log.
	{name: "each request has a line in the audit log", try: func(t *trial) {
		c := t.as(t.token(t.certificate()))
		for range 2 { // the Go client opens its streams at the second call
			t.audits(t.key, auditlog.OK, func() { c.writes(t.key, ok) })
			t.audits(t.key, auditlog.OK, func() { c.reads(client.One(t.key), ok) })
		}
		t.audits(t.foreign, auditlog.Denied, func() { c.writes(t.foreign, denied) })
		t.audits(t.foreign, auditlog.Denied, func() { c.reads(client.One(t.foreign), denied) })
		t.audits(t.home, auditlog.OK, func() { c.deletes(client.Prefix(t.home), ok) })
		t.audits(t.foreign, auditlog.Denied, func() { c.watches(client.Prefix(t.foreign), denied) })
	}},

	// Deleting all keys.
	{name: "deleting all keys needs the word all", try: func(t *trial) {
		t.grant("readwrite", "")
		c := t.as(t.certificate())
		c.hasAccess(ok)
		c.deletes(client.Prefix(""), invalid)
		c.deletes(client.From("", "z"), invalid)
		c.deletes(client.From("\x00", "\x00"), invalid)
	}, except: []exception{
		{otherAPIs, ok, "programs for etcd and Consul rely on the meaning that their APIs have"},
	}},
	{name: "the word all deletes all keys", try: func(t *trial) {
		t.grant("readwrite", "")
		c := t.as(t.certificate())
		c.hasAccess(ok)
		c.deletesWithAll(client.Prefix(""), ok)
		c.deletesWithAll(client.From("", "\x00"), ok)
	}, except: []exception{
		{[]string{"REST on a stream"}, invalid, "a frame has no field for the word, so clients send a request"},
	}},

	// Ended credentials.
	{name: "a changed password ends", hashes: true, try: func(t *trial) {
		t.ends(noLogin, func() ending { return ending{of: t.password(), by: func() { t.password() }} })
	}},
	{name: "a changed password ends the tokens, but no certificate", try: func(t *trial) {
		t.ends(noLogin, func() ending {
			change := func() { t.done(t.operator.SetPassword(t.ctx, t.user, "")) }
			return ending{of: t.token(t.certificate()), by: change, spares: t.certificate()}
		})
	}},
	{name: "a kept password ends after its time", hashes: true, try: func(t *trial) {
		const keep = 3 * time.Second
		old := t.as(t.password())
		old.hasAccess(ok)
		watch := old.watches(client.Prefix(t.home), ok)
		next := t.as(t.password(client.KeepOldPassword(keep)))
		old.hasAccess(ok)
		next.hasAccess(ok)
		watch.goesOn()
		t.Sleep(keep + time.Second)
		watch.ends()
		old.writes(t.key, noLogin)
		old.reads(client.One(t.key), noLogin)
		next.hasAccess(ok)
	}},
	{name: "a deleted user's token ends", try: func(t *trial) {
		t.ends(noLogin, func() ending { return ending{of: t.token(t.certificate()), by: t.deleteUser} })
	}},
	{name: "a deleted user's certificate ends", try: func(t *trial) {
		t.ends(noLogin, func() ending { return ending{of: t.certificate(), by: t.deleteUser} })
	}, except: []exception{refusedCertificate}},
	{name: "a later user of the same name needs a later certificate", try: func(t *trial) {
		t.ends(noLogin, func() ending { return ending{of: t.certificate(), by: t.replaceUser} })
		t.as(t.laterCertificate()).hasAccess(ok)
	}, except: []exception{refusedCertificate}},
	{name: "a logout ends only its token", try: func(t *trial) {
		t.ends(noLogin, func() ending {
			certificate := t.certificate()
			token := t.token(certificate)
			return ending{of: token, by: func() { t.logOut(token) }, spares: t.token(certificate)}
		})
	}},
	{name: "a token ends with its gossip key", try: func(t *trial) {
		t.ends(noLogin, func() ending {
			return ending{of: t.token(t.certificate()), by: t.replaceGossipKey, spares: t.certificate()}
		})
	}},
	{name: "a revocation ends only its certificate", try: func(t *trial) {
		t.ends(noLogin, func() ending {
			stolen := t.certificate()
			return ending{of: stolen, by: func() { t.revoke(stolen) }, spares: t.certificate()}
		})
	}, except: []exception{refusedCertificate}},
	{name: "a revocation ends the tokens of its certificate", try: func(t *trial) {
		t.ends(noLogin, func() ending {
			stolen := t.certificate()
			return ending{of: t.token(stolen), by: func() { t.revoke(stolen) }, spares: t.token(t.certificate())}
		})
	}},
}

var refusedCertificate = exception{etcdWays, denied, "etcd answers so to a certificate that names no user"}
