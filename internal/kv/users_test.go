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
	b.applyOne(1, maintenanceCommand(kv.Raise{Version: paxos.FirstVersion + 1}))
	return b
}

// applyAs applies a command as a user, or anonymously if user is "".
func (b *testbed) applyAs(user string, c paxos.Command) paxos.Outcome {
	b.t.Helper()
	if user != "" {
		c.Body = kv.AppendAs(nil, kv.Identity{User: user}, c.Body)
	}
	o := b.applyOne(1, c)
	owner, result := kv.SplitOwner(o.Result)
	if owner != "" && owner != user && user != kv.Root {
		b.t.Fatalf("the result for user %q has the owner %q", user, owner)
	}
	o.Result = result
	return o
}

// sequencer numbers the commands of all testbeds of a test.
type sequencer struct{ last paxos.Sequence }

func (s *sequencer) command(body []byte) paxos.Command {
	s.last++
	return paxos.Command{Session: 1, Sequence: s.last + openSequence, Confirmed: s.last + openSequence, Body: body}
}

// resultAs is like applyAs, but returns the decoded result.
func (b *testbed) resultAs(user string, c paxos.Command) kv.Result {
	b.t.Helper()
	r, err := kv.DecodeResult(b.applyAs(user, c).Result)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

// usersRun compares a store that has users with two reference stores.
type usersRun struct {
	*rapid.T
	generator
	sequencer
	bed          *testbed
	unrestricted *testbed // gets only the allowed commands, and has users disabled
	keyless      *testbed // has the same users but no keys; its refusals must be the same
	model        *naiveUsers
	seen         map[string]int
}

func (p *usersRun) changeUsers() {
	user, command := p.pick(kv.Root, kv.Root, kv.Root, "ann", ""), p.userChange()
	before := p.bed.m.Users()
	c := p.command(kv.Encode(command))
	got := p.bed.resultAs(user, c)
	p.keyless.resultAs(user, c)
	want := p.model.isRoot(user) && p.model.change(command)
	if (got.Failure == nil) != want || !want && p.bed.m.Users() != before {
		p.Fatalf("%q sends %+v: got %+v, want success: %v", user, command, got, want)
	}
}

func (p *usersRun) applyTxn() {
	user, t := p.pick("ann", "bob", kv.Root, ""), p.generator.txn(1, p.unrestricted.m.Revision())
	if p.oneIn(3) {
		t, _ = p.nearlyPlain()
		t.Fences = nil
	}
	_, known := p.model.users[user]
	lease, _ := p.unrestricted.m.Lease(1)
	p.model.leased = lease.Keys
	effective, allowed := p.model.authorize(user, t)
	past, c := p.bed.m.EncodedHistory(), p.command(kv.Encode(t))
	got := p.bed.resultAs(user, c)
	if p.model.enabled && !known || !allowed {
		code := kv.FailDenied
		if !known {
			code = kv.FailUnauthenticated
		}
		if got.Failure == nil || got.Failure.Code != code || !bytes.Equal(past, p.bed.m.EncodedHistory()) {
			p.Fatalf("%q may not do %s: %+v", user, formatTxn(t), got)
		}
		p.seen[code]++
		if strings.HasSuffix(got.Failure.Detail, "all keys of lease 0000000000000001") {
			return // this refusal may reveal that a lease has other users' keys
		}
		if diff := cmp.Diff(p.keyless.resultAs(user, c).Failure, got.Failure); diff != "" {
			p.Fatalf("%q learns from a refusal which keys exist: %s", user, diff)
		}
		return
	}
	p.seen["allowed"]++
	c.Body = kv.Encode(effective)
	if diff := cmp.Diff(p.unrestricted.resultAs("", c), got); diff != "" {
		p.Fatalf("%q does %s: %s", user, formatTxn(t), diff)
	}
}

// checkReads checks that each user can read exactly what the permissions allow.
func (p *usersRun) checkReads() {
	for _, user := range []string{"", "ann", "bob", kv.Root} {
		view, fail := p.bed.m.View().As(kv.Identity{User: user})
		if _, known := p.model.users[user]; (fail != nil) != (p.model.enabled && !known) {
			p.Fatalf("As(%q): %v", user, fail)
		}
		if fail != nil {
			continue
		}
		whole, span := p.unrestricted.m.View(), p.span()
		allowed := p.model.may(user, kv.MayRead, span)
		got, fail := view.Range(kv.Range{Span: span})
		want, _ := whole.Range(kv.Range{Span: span})
		if (fail == nil) != allowed || allowed && !cmp.Equal(want, got) {
			p.Fatalf("%q reads %q: %+v, %v", user, span, got, fail)
		}
		if _, _, fail := view.Events(2, span, 9, 0, false); (fail == nil) != allowed {
			p.Fatalf("%q watches %q: %v", user, span, fail)
		}
		key := p.key()
		if one, found, fail := view.Get(key); (fail == nil) != p.model.may(user, kv.MayRead, kv.Span{Key: key}) ||
			fail != nil && (found || one != kv.KeyValue{}) {
			p.Fatalf("%q gets %q: %+v %v", user, key, one, fail)
		}
		lease, _ := view.Lease(1)
		for _, key := range lease.Keys {
			if !p.model.may(user, kv.MayRead, kv.Span{Key: key}) {
				p.Fatalf("%q learns of %q from a lease", user, key)
			}
		}
	}
}

func TestPermissionsMatchNaiveModel(t *testing.T) {
	seen := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		p := &usersRun{T: t, generator: generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}, bed: newUsersTestbed(t),
			unrestricted: newUsersTestbed(t),
			keyless:      newUsersTestbed(t), model: newNaiveUsers(), seen: seen}
		for _, c := range []any{kv.Grant{ID: 1, TTL: kv.MinTTL}, kv.AddUser{Name: kv.Root},
			kv.GrantRole{User: kv.Root, Role: kv.Root},
			kv.AddUser{Name: "ann"}, kv.AddRole{Name: "r1"}, kv.GrantRole{User: "ann", Role: "r1"}} {
			for _, b := range []*testbed{p.bed, p.unrestricted, p.keyless} {
				b.resultAs("", p.command(kv.Encode(c)))
			}
			p.model.change(c)
		}
		for range 80 {
			if p.oneIn(3) {
				p.changeUsers()
			} else {
				p.applyTxn()
			}
			if p.oneIn(4) {
				p.checkReads()
			}
			if p.oneIn(30) { // continue from a snapshot
				v, err := kv.Read(bytes.NewReader(p.bed.encodedState()))
				if err != nil || p.bed.m.Restore(v) != nil {
					t.Fatal(err)
				}
			}
		}
		checkRoundTrip(t, p.bed.m)
	})
	for _, code := range []string{"allowed", kv.FailDenied, kv.FailUnauthenticated} {
		if seen[code] < 100 {
			t.Errorf("%s occurred only %d times, too few to be covered", code, seen[code])
		}
	}
}

// newTestbedWithUsers returns a testbed with the users root, ann and bob. ann and bob both have all the permissions.
func newTestbedWithUsers(t rapid.TB, permissions ...kv.Permission) (*testbed, *sequencer) {
	b, s := newUsersTestbed(t), &sequencer{}
	commands := []any{kv.AddUser{Name: kv.Root}, kv.GrantRole{User: kv.Root, Role: kv.Root}, kv.AddUser{Name: "ann"},
		kv.AddUser{Name: "bob"}}
	for i, p := range permissions { // each in a role of its own
		role := "r" + string(rune('1'+i))
		commands = append(commands, kv.AddRole{Name: role}, kv.GrantPermission{Role: role, Permission: p},
			kv.GrantRole{User: "ann", Role: role},
			kv.GrantRole{User: "bob", Role: role})
	}
	for _, c := range append(commands, kv.EnableUsers{TokenKey: strings.Repeat("k", kv.TokenKeyBytes)}) {
		if r := b.resultAs("", s.command(kv.Encode(c))); r.Failure != nil {
			t.Fatalf("%+v: %v", c, r.Failure)
		}
	}
	return b, s
}

// A put has the same result for its user on all three paths: the fast path for plain commands (transactions that only
// put), the general path for other transactions, and in a bundle.
func TestRightsAreTheSameOnEveryPathOfAPut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		permissions := []kv.Permission{{Span: kv.Span{Key: "x"}, Access: kv.MayRead}, // generalBody reads it
			{Span: kv.Span{Key: g.pick("a", "b"), End: g.pick("", "c")}, Access: kv.Access(1 + g.random.Below(3))},
			{Span: kv.Span{Key: "c"}, Access: kv.MayWrite}}
		plainBed, s := newTestbedWithUsers(t, permissions...)
		generalBed, _ := newTestbedWithUsers(t, permissions...)
		bundleBed, _ := newTestbedWithUsers(t, permissions...)
		for range 20 {
			parts := g.bundleParts()
			user := g.pick("ann", "bob", kv.Root, "")
			bundle := s.command(kv.Encode(parts))
			if user != "" {
				bundle.Body = kv.AppendAs(nil, kv.Identity{User: user}, bundle.Body)
			}
			bundled := partOutcomes(t, bundleBed.applyOne(1, bundle))
			for i, part := range parts {
				c := s.command(part.Body)
				c.Key = part.Key
				a := plainBed.applyAs(user, c)
				if _, in := kv.SplitOwner(bundled[i].Result); !bytes.Equal(a.Result, in) ||
					a.Verdict != bundled[i].Verdict {
					t.Fatalf("%q alone gives %q, and %q in a bundle", part.Body, a.Result, in)
				}
				puts, read, _ := kv.ParsePlain(part.Body)
				general := kv.Txn{Then: []kv.Op{{Put: &puts[0]}}}
				if read {
					general.Then = append(general.Then,
						kv.Op{Range: &kv.Range{Span: kv.Span{Key: puts[0].Key}, KeysOnly: true}})
				}
				for _, put := range puts[1:] {
					general.Then = append(general.Then, kv.Op{Put: &put})
				}
				if c.Body = generalBody(general); !bytes.Equal(a.Result, generalBed.applyAs(user, c).Result) {
					t.Fatalf("%q has a different result on the general path", part.Body)
				}
			}
		}
		if !bytes.Equal(plainBed.m.EncodedHistory(), bundleBed.m.EncodedHistory()) ||
			!bytes.Equal(plainBed.m.EncodedHistory(), generalBed.m.EncodedHistory()) {
			t.Fatal("the machines have different keys")
		}
	})
}
