package kv_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/kv"
	"paxos/paxos"
)

// newUsersBook is a book of the version that has users.
func newUsersBook(t rapid.TB) *book {
	b := newBook(t)
	b.one(1, maintain(kv.Raise{Version: paxos.FirstVersion + 1}))
	return b
}

// give applies a command as a user gives it, or as nobody does if that is "".
func (b *book) give(user string, c paxos.Command) paxos.Outcome {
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

// sequences number the commands of all books of a test.
type sequences struct{ last paxos.Sequence }

func (s *sequences) command(body []byte) paxos.Command {
	s.last++
	return paxos.Command{Session: 1, Sequence: s.last + openSequence, Confirmed: s.last + openSequence, Body: body}
}

func (b *book) result(user string, c paxos.Command) kv.Result {
	b.t.Helper()
	r, err := kv.DecodeResult(b.give(user, c).Result)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

// usersPlayer plays one store that has users beside two others.
type usersPlayer struct {
	*rapid.T
	dealer
	sequences
	b     *book
	free  *book // takes what the rights allow, and has no users
	blank *book // has the same users and no keys: what is refused in both is refused alike
	n     *naiveUsers
	seen  map[string]int
}

func (p *usersPlayer) users() {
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

func (p *usersPlayer) txn() {
	user, t := p.one("ann", "bob", kv.Root, ""), p.dealer.txn(1, p.free.m.Revision())
	if p.chance(3) {
		t, _ = p.nearlyPlain()
		t.Fences = nil
	}
	_, known := p.n.users[user]
	lease, _ := p.free.m.Lease(1)
	p.n.leased = lease.Keys
	theirs, fine := p.n.allowed(user, t)
	past, c := p.b.m.Past(), p.command(kv.Encode(t))
	got := p.b.result(user, c)
	if p.n.enabled && !known || !fine {
		code := kv.FailDenied
		if !known {
			code = kv.FailUnauthenticated
		}
		if got.Failure == nil || got.Failure.Code != code || !bytes.Equal(past, p.b.m.Past()) {
			p.Fatalf("%q may not do %s: %+v", user, show(t), got)
		}
		p.seen[code]++
		if strings.HasSuffix(got.Failure.Detail, "all keys of lease 0000000000000001") {
			return // that a lease has keys of others is told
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

// look reads as each user: all that they may, and nothing else.
func (p *usersPlayer) look() {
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

func TestUsersMayDoWhatTheirPermissionsSay(t *testing.T) {
	seen := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		p := &usersPlayer{T: t, dealer: dealer{paxos.Dice(rapid.Uint64().Draw(t, "luck"))}, b: newUsersBook(t),
			free:  newUsersBook(t),
			blank: newUsersBook(t), n: newNaiveUsers(), seen: seen}
		for _, c := range []any{kv.Grant{ID: 1, TTL: kv.MinTTL}, kv.AddUser{Name: kv.Root},
			kv.GrantRole{User: kv.Root, Role: kv.Root},
			kv.AddUser{Name: "ann"}, kv.AddRole{Name: "r1"}, kv.GrantRole{User: "ann", Role: "r1"}} {
			for _, b := range []*book{p.b, p.free, p.blank} {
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
				p.look()
			}
			if p.chance(30) { // it goes on from what was written
				v, err := kv.Read(bytes.NewReader(p.b.state()))
				if err != nil || p.b.m.Restore(v) != nil {
					t.Fatal(err)
				}
			}
		}
		mustComeBack(t, p.b.m)
	})
	for _, code := range []string{"allowed", kv.FailDenied, kv.FailUnauthenticated} {
		if seen[code] < 100 {
			t.Errorf("%s came %d times: the test tests nothing", code, seen[code])
		}
	}
}

// someUsers are root; ann, with a role of her own; and bob, with the same role.
func someUsers(t rapid.TB, permissions ...kv.Permission) (*book, *sequences) {
	b, s := newUsersBook(t), &sequences{}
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

// Whichever way a put takes, its user is told the same.
func TestUsersOfPlainPutsAndBundles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := dealer{paxos.Dice(rapid.Uint64().Draw(t, "luck"))}
		permissions := []kv.Permission{{Span: kv.Span{Key: "x"}, Access: kv.MayRead}, // which the other way reads
			{Span: kv.Span{Key: d.one("a", "b"), End: d.one("", "c")}, Access: kv.Access(1 + d.luck.Below(3))},
			{Span: kv.Span{Key: "c"}, Access: kv.MayWrite}}
		one, s := someUsers(t, permissions...)
		other, _ := someUsers(t, permissions...)
		together, _ := someUsers(t, permissions...)
		for range 20 {
			parts := d.parts()
			user := d.one("ann", "bob", kv.Root, "")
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
				if c.Body = otherWay(general); !bytes.Equal(a.Result, other.give(user, c).Result) {
					t.Fatalf("%q gives something else the general way", part.Body)
				}
			}
		}
		if !bytes.Equal(one.m.Past(), together.m.Past()) || !bytes.Equal(one.m.Past(), other.m.Past()) {
			t.Fatal("they hold other keys")
		}
	})
}
