package kv_test

import (
	"bytes"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A plain command is a transaction that only puts keys, and may read a single one back. The machine applies it on a
// fast path. kv.ParsePlain parses such a command. All other transactions take the general path.

// nearlyPlain returns a random plain command, or a transaction that differs from one in a single detail.
func (g *generator) nearlyPlain() (t kv.Txn, plain bool) {
	put := &kv.Put{Key: g.pick("a", "b", "values/00000000000000000001-000001", strings.Repeat("k", 200)),
		Value: g.pick("", "v", strings.Repeat("v", 20_000))}
	read := &kv.Range{Span: kv.Span{Key: put.Key}, KeysOnly: true}
	t = kv.Txn{Then: []kv.Op{{Put: put}, {Range: read}}}
	switch g.random.Below(32) {
	case 0:
		t.Fences = []kv.Fence{{Lock: "l", Token: 1}}
	case 1:
		t.If = []kv.Compare{{Span: kv.Span{Key: "a"}}}
	case 2:
		t.Else = t.Then[1:]
	case 3:
		put.Lease = 1
	case 4:
		put.KeepValue = true
	case 5:
		put.KeepLease = true
	case 6:
		put.Prev = true
	case 7:
		read.Key = "c"
	case 8:
		read.End = "d"
	case 9:
		read.Limit = 1
	case 10:
		read.Revision = 2
	case 11:
		read.KeysOnly = false
	case 12:
		read.CountOnly = true
	case 13:
		read.NoCount = true
	case 14:
		t.Then = append(t.Then, t.Then[1])
	case 15:
		t.Then = append([]kv.Op{{Put: put}}, t.Then...)
	default:
		if g.oneIn(2) {
			t.Then = t.Then[:1]
		}
		for len(t.Then) == 1 && g.oneIn(2) || len(t.Then) > 1 && t.Then[1].Put != nil && g.oneIn(3) {
			another := kv.Put{Key: g.pick("a", "b", "c", "d", "e"), Value: g.pick("", "w")}
			t.Then = append(t.Then, kv.Op{Put: &another})
		}
		return t, true
	}
	return t, false
}

// generalBody returns a body with the effect of t that is not a plain command.
func generalBody(t kv.Txn) []byte {
	if len(t.Fences) == 0 && len(t.If) == 0 && len(t.Else) == 0 {
		t.Else = []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: "x"}}}}
	}
	return kv.Encode(t)
}

func TestPlainPathMatchesGeneralPath(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		fast, general, keyed := newTestbed(t), newTestbed(t), g.oneIn(2)
		for i := range paxos.Sequence(40) {
			txn, plain := g.nearlyPlain()
			body := kv.Encode(txn)
			puts, read, ok := kv.ParsePlain(body)
			reads := txn.Then[len(txn.Then)-1].Range != nil
			if ok != plain || ok && read != reads {
				t.Fatalf("%s: parsed as plain: %v, with the puts %+v", formatTxn(txn), ok, puts)
			}
			for i, put := range puts {
				if *txn.Then[i].Put != put {
					t.Fatalf("%s: parsed the wrong puts %+v", formatTxn(txn), puts)
				}
			}
			if _, _, ok := kv.ParsePlain(generalBody(txn)); ok {
				t.Fatal("generalBody returned a plain command")
			}
			c := paxos.Command{Session: 1, Sequence: i, Body: body}
			if keyed && g.oneIn(4) {
				c.Key = g.pick("k", "l")
			}
			a := fast.applyOne(1, c)
			c.Body = generalBody(txn)
			if b := general.applyOne(1, c); !bytes.Equal(a.Result, b.Result) || a.Verdict != b.Verdict {
				t.Fatalf("%s: result %q on the fast path, and %q on the general path",
					formatTxn(txn), a.Result, b.Result)
			}
		}
		// The bodies differ in length, so clear the count of log bytes since the last snapshot.
		fast.m.ResetFreshBytes()
		general.m.ResetFreshBytes()
		// An idempotency key is stored with the digest of its body, which differs between the two machines.
		if !keyed && !bytes.Equal(fast.encodedState(), general.encodedState()) {
			t.Fatal("the machines have different states")
		}
		checkRoundTrip(t, fast.m)
	})
}

func TestPlainRefusesTruncatedOrOversizedBody(t *testing.T) {
	put := func(key, value string) []byte {
		return kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: value}}, {Range: &kv.Range{Span: kv.Span{Key: key}, KeysOnly: true}}}})
	}
	body := put("key", "value")
	for n := range body {
		if _, _, ok := kv.ParsePlain(body[:n]); ok {
			t.Errorf("ParsePlain accepts the first %d bytes of a body", n)
		}
	}
	if _, _, ok := kv.ParsePlain(append(body, 0)); ok {
		t.Error("ParsePlain accepts a trailing byte")
	}
	for _, body := range [][]byte{put(strings.Repeat("k", 1<<20), "v"), put("k", strings.Repeat("v", kv.MaxValue+1))} {
		if _, _, ok := kv.ParsePlain(body); ok {
			t.Error("ParsePlain accepts an oversized key or value")
		}
	}
}

// A machine never modifies the memory that it shares with a View, or with another machine that was restored from it.
func TestViewIsImmutable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		original := newTestbed(t)
		applyRandom := func(b *testbed, n int) {
			for range n {
				session := paxos.SessionID(1 + g.random.Below(3))
				c := paxos.Command{Session: session, Sequence: paxos.Sequence(g.random.Below(2000)),
					Body: kv.Encode(g.txn(1, b.m.Revision()))}
				c.Confirmed = paxos.Sequence(g.random.Below(20) / 19 * g.random.Below(1200))
				b.applyOne(b.m.Time()+1, c)
			}
		}
		applyRandom(original, 60)
		view := original.m.View()
		was := encodeState(t, original.m)
		restored := newTestbed(t)
		if err := restored.m.Restore(view); err != nil {
			t.Fatal(err)
		}
		applyRandom(original, 30)
		now := original.encodedState()
		applyRandom(restored, 30)
		var again bytes.Buffer
		if _, err := view.WriteTo(&again); err != nil || !bytes.Equal(was, again.Bytes()) {
			t.Fatal("a view has changed")
		}
		if !bytes.Equal(now, original.encodedState()) {
			t.Fatal("another machine's commands changed this one")
		}
		checkRoundTrip(t, original.m)
		checkRoundTrip(t, restored.m)
	})
}

// The keys below "values/" form an append-only list whose entries the machine counts, so an undo must restore Count.
func TestFailedTransactionLeavesSizesUnchanged(t *testing.T) {
	b := newTestbed(t)
	b.apply(1, appendCommand(1, 1, "a"), appendCommand(1, 2, "b"))
	before := b.m.Sizes()
	fails := kv.Op{Increment: &kv.Increment{Key: "x"}}
	b.applyOne(1, paxos.Command{Session: 1, Sequence: 3, Body: kv.Encode(singlePut("x", "no number"))})
	before.Keys++
	for i, ops := range [][]kv.Op{
		{{Delete: &kv.Delete{Span: kv.Prefix("values/")}}, fails},
		{{Put: &kv.Put{Key: "values/00000000000000000009-000001"}}, fails},
		{{Put: &kv.Put{Key: "values/00000000000000000001-000001"}}, fails},
	} {
		o := b.applyOne(1, paxos.Command{Session: 1, Sequence: paxos.Sequence(4 + i), Confirmed: paxos.Sequence(4 + i),
			Body: kv.Encode(kv.Txn{Then: ops})})
		if res, err := kv.DecodeResult(o.Result); err != nil || res.Failure == nil || res.Failure.Code != kv.FailNotANumber {
			t.Fatalf("result = %+v, %v; want FailNotANumber", res, err)
		}
		if s := b.m.Sizes(); b.m.Count() != 2 || s.Keys != before.Keys || s.HistoryBytes != before.HistoryBytes {
			t.Errorf("Count = %d, Sizes = %+v; want 2, %+v", b.m.Count(), s, before)
		}
		b.wantValues("1.0:a", "1.1:b")
		checkRoundTrip(t, b.m)
	}
}

func TestEncodePutMatchesEncode(t *testing.T) {
	for _, key := range []string{"k", strings.Repeat("long", 100), ""} {
		for _, value := range []string{"", "v", strings.Repeat("\x00\xff", 10_000)} {
			want := kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: value}}, {Range: &kv.Range{Span: kv.Span{Key: key}, KeysOnly: true}}}})
			if got := kv.EncodePut(key, []byte(value)); !bytes.Equal(got, want) {
				t.Errorf("%.10q: %.80x, want %.80x", key, got, want)
			}
		}
	}
}
