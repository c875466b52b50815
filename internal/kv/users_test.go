package kv_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// newUsersTestbed returns a testbed with the first cluster version that has users.
func newUsersTestbed(t rapid.TB) *testbed {
	b := newTestbed(t)
	b.one(1, maintain(kv.Raise{Version: paxos.FirstVersion + 1}))
	return b
}

// give applies a command as a user, or anonymously if user is "".
func (b *testbed) give(user string, c paxos.Command) paxos.Outcome {
	b.t.Helper()
	if user != "" {
		c.Body = kv.AppendAs(nil, kv.Identity{User: user}, c.Body)
	}
	o := b.one(1, c)
	owner, result := kv.SplitOwner(o.Result)
	if owner != "" && owner != user && user != kv.Root {
		b.t.Fatalf("what %q gives is of %q", user, owner)
	}
	o.Result = result
	return o
}

// sequences numbers the commands of all testbeds of a test.
type sequences struct{ last paxos.Sequence }

func (s *sequences) command(body []byte) paxos.Command {
	s.last++
	return paxos.Command{Session: 1, Sequence: s.last + openSequence, Confirmed: s.last + openSequence, Body: body}
}

func (b *testbed) result(user string, c paxos.Command) kv.Result {
	b.t.Helper()
	r, err := kv.DecodeResult(b.give(user, c).Result)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

// usersRun compares a store that has users with two reference stores.
type usersRun struct {
	*rapid.T
	generator
	sequences
	b     *testbed
	free  *testbed // gets only the allowed commands, and has users disabled
	blank *testbed // has the same users but no keys; its refusals must be the same
	n     *naiveUsers
	seen  map[string]int
}

func (p *usersRun) users() {
	user, command := p.one(kv.Root, kv.Root, kv.Root, "ann", ""), p.userChange()
	before := p.b.m.Users()
	c := p.command(kv.Encode(command))
	got := p.b.result(user, c)
	p.blank.result(user, c)
	want := p.n.root(user) && p.n.change(command)
	if (got.Failure == nil) != want || !want && p.b.m.Users() != before {
		p.Fatalf("%q gives %+v: %+v; it is fine: %v", user, command, got, want)
	}
}

func (p *usersRun) txn() {
	user, t := p.one("ann", "bob", kv.Root, ""), p.generator.txn(1, p.free.m.Revision())
	if p.chance(3) {
		t, _ = p.nearlyPlain()
		t.Fences = nil
	}
	_, known := p.n.users[user]
	lease, _ := p.free.m.Lease(1)
	p.n.leased = lease.Keys
	theirs, fine := p.n.allowed(user, t)
	past, c := p.b.m.EncodedHistory(), p.command(kv.Encode(t))
	got := p.b.result(user, c)
	if p.n.enabled && !known || !fine {
		code := kv.FailDenied
		if !known {
			code = kv.FailUnauthenticated
		}
		if got.Failure == nil || got.Failure.Code != code || !bytes.Equal(past, p.b.m.EncodedHistory()) {
			p.Fatalf("%q may not do %s: %+v", user, show(t), got)
		}
		p.seen[code]++
		if strings.HasSuffix(got.Failure.Detail, "all keys of lease 0000000000000001") {
			return // this refusal may reveal that a lease has other users' keys
		}
		if diff := cmp.Diff(p.blank.result(user, c).Failure, got.Failure); diff != "" {
			p.Fatalf("%q learns from a refusal what is there: %s", user, diff)
		}
		return
	}
	p.seen["allowed"]++
	c.Body = kv.Encode(theirs)
	if diff := cmp.Diff(p.free.result("", c), got); diff != "" {
		p.Fatalf("%q does %s: %s", user, show(t), diff)
	}
}

// checkReads checks that each user can read exactly what the permissions allow.
func (p *usersRun) checkReads() {
	for _, user := range []string{"", "ann", "bob", kv.Root} {
		view, fail := p.b.m.View().As(kv.Identity{User: user})
		if _, known := p.n.users[user]; (fail != nil) != (p.n.enabled && !known) {
			p.Fatalf("%q looks: %v", user, fail)
		}
		if fail != nil {
			continue
		}
		whole, span := p.free.m.View(), p.span()
		fine := p.n.may(user, kv.MayRead, span)
		got, fail := view.Range(kv.Range{Span: span})
		want, _ := whole.Range(kv.Range{Span: span})
		if (fail == nil) != fine || fine && !cmp.Equal(want, got) {
			p.Fatalf("%q reads %q: %+v, %v", user, span, got, fail)
		}
		if _, _, fail := view.Events(2, span, 9, 0, false); (fail == nil) != fine {
			p.Fatalf("%q watches %q: %v", user, span, fail)
		}
		key := p.key()
		if one, found, fail := view.Get(key); (fail == nil) != p.n.may(user, kv.MayRead, kv.Span{Key: key}) ||
			fail != nil && (found || one != kv.KeyValue{}) {
			p.Fatalf("%q gets %q: %+v %v", user, key, one, fail)
		}
		lease, _ := view.Lease(1)
		for _, key := range lease.Keys {
			if !p.n.may(user, kv.MayRead, kv.Span{Key: key}) {
				p.Fatalf("%q learns of %q from a lease", user, key)
			}
		}
	}
}

func TestPermissionsMatchNaiveModel(t *testing.T) {
	seen := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		p := &usersRun{T: t, generator: generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}, b: newUsersTestbed(t),
			free:  newUsersTestbed(t),
			blank: newUsersTestbed(t), n: newNaiveUsers(), seen: seen}
		for _, c := range []any{kv.Grant{ID: 1, TTL: kv.MinTTL}, kv.AddUser{Name: kv.Root},
			kv.GrantRole{User: kv.Root, Role: kv.Root},
			kv.AddUser{Name: "ann"}, kv.AddRole{Name: "r1"}, kv.GrantRole{User: "ann", Role: "r1"}} {
			for _, b := range []*testbed{p.b, p.free, p.blank} {
				b.result("", p.command(kv.Encode(c)))
			}
			p.n.change(c)
		}
		for range 80 {
			if p.chance(3) {
				p.users()
			} else {
				p.txn()
			}
			if p.chance(4) {
				p.checkReads()
			}
			if p.chance(30) { // continue from a snapshot
				v, err := kv.Read(bytes.NewReader(p.b.state()))
				if err != nil || p.b.m.Restore(v) != nil {
					t.Fatal(err)
				}
			}
		}
		checkRoundTrip(t, p.b.m)
	})
	for _, code := range []string{"allowed", kv.FailDenied, kv.FailUnauthenticated} {
		if seen[code] < 100 {
			t.Errorf("%s came %d times: the test tests nothing", code, seen[code])
		}
	}
}

// someUsers returns a testbed with the users root, ann and bob. ann and bob both have all the permissions.
func someUsers(t rapid.TB, permissions ...kv.Permission) (*testbed, *sequences) {
	b, s := newUsersTestbed(t), &sequences{}
	commands := []any{kv.AddUser{Name: kv.Root}, kv.GrantRole{User: kv.Root, Role: kv.Root}, kv.AddUser{Name: "ann"},
		kv.AddUser{Name: "bob"}}
	for i, p := range permissions { // each in a role of its own
		role := "r" + string(rune('1'+i))
		commands = append(commands, kv.AddRole{Name: role}, kv.GrantPermission{Role: role, Permission: p},
			kv.GrantRole{User: "ann", Role: role},
			kv.GrantRole{User: "bob", Role: role})
	}
	for _, c := range append(commands, kv.EnableUsers{TokenKey: strings.Repeat("k", kv.TokenKeyBytes)}) {
		if r := b.result("", s.command(kv.Encode(c))); r.Failure != nil {
			t.Fatalf("%+v: %v", c, r.Failure)
		}
	}
	return b, s
}

// A put has the same result for its user as a plain command, as a general transaction and in a bundle.
func TestRightsAreTheSameOnEveryPathOfAPut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		permissions := []kv.Permission{{Span: kv.Span{Key: "x"}, Access: kv.MayRead}, // generalBody reads it
			{Span: kv.Span{Key: g.one("a", "b"), End: g.one("", "c")}, Access: kv.Access(1 + g.dice.Below(3))},
			{Span: kv.Span{Key: "c"}, Access: kv.MayWrite}}
		one, s := someUsers(t, permissions...)
		other, _ := someUsers(t, permissions...)
		together, _ := someUsers(t, permissions...)
		for range 20 {
			parts := g.parts()
			user := g.one("ann", "bob", kv.Root, "")
			whole := s.command(kv.Encode(parts))
			if user != "" {
				whole.Body = kv.AppendAs(nil, kv.Identity{User: user}, whole.Body)
			}
			bundled := outcomesOf(t, together.one(1, whole))
			for i, part := range parts {
				c := s.command(part.Body)
				c.Key = part.Key
				a := one.give(user, c)
				if _, in := kv.SplitOwner(bundled[i].Result); !bytes.Equal(a.Result, in) ||
					a.Verdict != bundled[i].Verdict {
					t.Fatalf("%q alone gives %q, and %q in a bundle", part.Body, a.Result, in)
				}
				puts, read, _ := kv.Plain(part.Body)
				general := kv.Txn{Then: []kv.Op{{Put: &puts[0]}}}
				if read {
					general.Then = append(general.Then,
						kv.Op{Range: &kv.Range{Span: kv.Span{Key: puts[0].Key}, KeysOnly: true}})
				}
				for _, put := range puts[1:] {
					general.Then = append(general.Then, kv.Op{Put: &put})
				}
				if c.Body = generalBody(general); !bytes.Equal(a.Result, other.give(user, c).Result) {
					t.Fatalf("%q has a different result on the general path", part.Body)
				}
			}
		}
		if !bytes.Equal(one.m.EncodedHistory(), together.m.EncodedHistory()) ||
			!bytes.Equal(one.m.EncodedHistory(), other.m.EncodedHistory()) {
			t.Fatal("they hold other keys")
		}
	})
}
