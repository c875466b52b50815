//go:build full

package rules

import (
	"context"
	"crypto/tls"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// A rule is a row of the table.
type rule struct {
	name  string
	flags []string // of all nodes
	// hashes is set if the rule hashes passwords, which takes real time. Without PAXOS_LONG it is tried on a few ways.
	hashes bool
	try    func(*trial)
	except []exception
}

// An exception lets some ways depart from a rule, with one other verdict only.
type exception struct {
	ways    []string
	instead verdict
	because string
}

// shapes are the clusters. The second is tried only with PAXOS_LONG: it costs more, and its client services call their
// learners directly.
var shapes = []testcluster.Options{
	{Nodes: map[paxos.RoleName]int{paxos.ProposerRole: 1, paxos.AcceptorRole: 1}},
	{Machines: 3},
}

// TestRules gives each rule a closed cluster. It does not run in parallel: paxosctl finds its tokens through the
// environment.
func TestRules(t *testing.T) {
	for _, name := range configVariables {
		t.Setenv(name, t.TempDir())
	}
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			for _, options := range shapes[:testutil.Size(1, 2)] {
				auditFile := filepath.Join(t.TempDir(), "audit")
				options.TLS, options.GossipKey = true, true
				options.Flags = append(slices.Clip(r.flags), "--audit-log="+auditFile)
				testcluster.Run(t, options, func(t *testing.T, c *testcluster.Cluster) {
					s := &site{Cluster: c, t: t, auditFile: auditFile, operator: c.Client(c.With(paxos.ClientRole)[0])}
					s.tryOnEveryWay(r)
				})
			}
		})
	}
}

// A site is the cluster on which one rule is tried.
type site struct {
	*testcluster.Cluster
	t         *testing.T
	auditFile string
	// operator calls the first client service. The ways call the second, which so learns of no change directly.
	operator *client.Client
	serial   int
}

// next returns a number that it has not returned before.
func (s *site) next() int {
	s.serial++
	return s.serial
}

func (s *site) must(err error) {
	s.t.Helper()
	testutil.Must(s.t, err)
}

// done fails the test if a call of the operator has failed.
func (s *site) done(_ any, err error) {
	s.t.Helper()
	s.must(err)
}

func (s *site) tryOnEveryWay(r rule) {
	unneeded := map[string]exception{}
	for _, e := range r.except {
		for _, name := range e.ways {
			unneeded[name] = e
		}
	}
	tried := ways
	if r.hashes {
		tried = testutil.Sample(s.t, 3, ways)
	}
	for _, w := range ways {
		if !slices.ContainsFunc(tried, func(other way) bool { return other.name == w.name }) {
			delete(unneeded, w.name)
			continue
		}
		ctx, cancel := context.WithCancel(s.t.Context())
		t := &trial{site: s, ctx: ctx, way: w, instead: unneeded[w.name].instead}
		t.addUser()
		r.try(t)
		cancel()
		if r.hashes {
			s.Sleep(3 * time.Second) // or the refused passwords of all ways add up to the node's limit
		}
		if t.departed {
			delete(unneeded, w.name)
		}
	}
	for name, e := range unneeded {
		s.t.Errorf("%s: remove the exception, which is not needed: %s", name, e.because)
	}
}

// A trial is one rule on one way.
type trial struct {
	*site
	ctx context.Context // ends with the trial
	way way
	// instead is the verdict of the way's exception, or "". departed is set once the way has used it.
	instead  verdict
	departed bool
	requests int // how many answers were judged

	// user may read and write the keys that begin with home, and has a role of the same name. key is one of them, and
	// foreign is the first key after them. Both exist.
	user, home, key, foreign string
}

// addUser makes a new user the subject of the trial.
func (t *trial) addUser() {
	t.user = fmt.Sprintf("user%04d", t.next())
	t.home, t.key, t.foreign = t.user+"/", t.user+"/k", t.user+"0"
	t.done(t.operator.AddUser(t.ctx, t.user, ""))
	t.done(t.operator.AddRole(t.ctx, t.user))
	t.done(t.operator.GrantRole(t.ctx, t.user, t.user))
	t.grant("readwrite", t.home)
	t.put(t.key)
	t.put(t.foreign)
}

// grant sets the user's right to a prefix.
func (t *trial) grant(access, prefix string) {
	t.done(t.operator.GrantPermission(t.ctx, t.user, client.Permission{Key: prefix, Prefix: true, Access: access}))
}

func (t *trial) newValue() string { return fmt.Sprintf("secret-%05d", t.next()) }

// put lets the operator write a new value, and returns it.
func (t *trial) put(key string) string {
	value := t.newValue()
	t.done(t.operator.Put(t.ctx, key, value))
	return value
}

// certificate returns a new certificate of the user.
func (t *trial) certificate() credential {
	return credential{user: t.user, certificate: []tls.Certificate{t.Authority.User(t.t, t.user)}}
}

// password gives the user a new password.
func (t *trial) password(opts ...client.WriteOption) credential {
	c := credential{user: t.user, password: fmt.Sprint("password-", t.next())}
	t.done(t.operator.SetPassword(t.ctx, t.user, c.password, opts...))
	return c
}

// clientAtTheOperatorsNode returns a client of a user, for the calls that the node of the ways must not see.
func (t *trial) clientAtTheOperatorsNode(c credential) *client.Client {
	conn := t.connect(c)
	conn.node = t.With(paxos.ClientRole)[0]
	return conn.goClient()
}

// token logs in with a credential.
func (t *trial) token(c credential) credential {
	login, err := t.clientAtTheOperatorsNode(c).Login(t.ctx, 0)
	t.must(err)
	return credential{user: t.user, token: login.Token}
}

func (t *trial) errorf(format string, args ...any) {
	t.t.Helper()
	t.t.Errorf("%s: %s", t.way.name, fmt.Sprintf(format, args...))
}

// judge compares an answer with the verdict of the rule, and reports whether the way has accepted the request.
func (t *trial) judge(request string, got answer, want verdict) (accepted bool) {
	t.t.Helper()
	t.requests++
	switch api := t.way.api; {
	case api.means(got, want):
	case api.means(got, t.instead):
		t.departed = true
	default:
		t.errorf("%s: want %q, got %s: %.300s", request, want, got.code, got.text)
	}
	return t.way.api.means(got, ok)
}
