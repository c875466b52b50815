package kv_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// generator draws random commands.
type generator struct{ random paxos.Dice }

func (g *generator) pick(choices ...string) string { return choices[g.random.Below(len(choices))] }

// oneIn returns true with a probability of 1/n.
func (g *generator) oneIn(n int) bool { return g.random.Below(n) == 0 }

func (g *generator) key() string { return modelKeys[g.random.Below(len(modelKeys))] }

func (g *generator) value() string {
	return g.pick("", "1", "41", "-7", "[1]", " [ ] ", "[", "x", "9223372036854775807")
}

func (g *generator) span() kv.Span {
	return kv.Span{Key: g.key(), End: g.pick("", "", "", "b", "c", "d", "\x00", "zz")}
}

func (g *generator) op(depth int, revision kv.Revision) kv.Op {
	switch g.random.Below(9) {
	case 0, 1, 2:
		return kv.Op{Put: &kv.Put{Key: g.key(), Value: g.value(), Lease: kv.LeaseID(g.random.Below(30) / 10),
			Prev: g.oneIn(2)}}
	case 3:
		p := kv.Put{Key: g.key(), KeepValue: g.oneIn(2), Prev: g.oneIn(2)}
		if p.KeepLease = !p.KeepValue; p.KeepLease {
			p.Value = g.value()
		}
		return kv.Op{Put: &p}
	case 4:
		return kv.Op{Delete: &kv.Delete{Span: g.span(), Prev: g.oneIn(2)}}
	case 5:
		r := kv.Range{Span: g.span(), Limit: g.random.Below(3), KeysOnly: g.oneIn(5), CountOnly: g.oneIn(5),
			NoCount: g.oneIn(4)}
		if g.oneIn(3) {
			r.Revision = max(0, revision-kv.Revision(min(g.random.Below(6), int(revision)))) +
				kv.Revision(g.random.Below(4)/3)
		}
		return kv.Op{Range: &r}
	case 6:
		return kv.Op{Increment: &kv.Increment{Key: g.key(),
			By: []int64{1, -1, 1<<63 - 1, -1 << 63, 0}[g.random.Below(5)]}}
	case 7:
		return kv.Op{Append: &kv.ListAppend{Key: g.key(), Item: g.pick("1", `"x"`, "{}", "[]"),
			Limit: g.random.Below(2) * 5}}
	}
	if depth > 2 {
		return kv.Op{Range: &kv.Range{Span: g.span()}}
	}
	t := g.txn(depth+1, revision)
	return kv.Op{Txn: &t}
}

func (g *generator) txn(depth int, revision kv.Revision) (t kv.Txn) {
	for range g.random.Below(3) {
		c := kv.Compare{Span: g.span(), Target: kv.Target(g.random.Below(5)), Relation: kv.Relation(g.random.Below(4))}
		if c.Target == kv.TargetValue {
			c.Value = g.value()
		} else {
			c.Number = uint64(g.random.Below(4))
		}
		t.If = append(t.If, c)
	}
	for range g.random.Below(4) {
		t.Then = append(t.Then, g.op(depth, revision))
	}
	for range g.random.Below(3) {
		t.Else = append(t.Else, g.op(depth, revision))
	}
	return t
}

// modelRun applies the same commands to a machine and to the naive store, and compares them.
type modelRun struct {
	*rapid.T
	generator
	bed   *testbed
	model *naiveStore
	next  paxos.Sequence
	seen  map[string]int // how often each failure code occurred
}

func (p *modelRun) apply(command any) kv.Result {
	p.next++
	c := paxos.Command{Session: 1, Sequence: p.next, Confirmed: p.next, Body: kv.Encode(command)}
	if err := kv.Check(c); err != nil {
		p.Fatalf("%+v: %v", command, err)
	}
	before := p.bed.m.Sizes()
	res, err := kv.DecodeResult(p.bed.applyOne(1, c).Result)
	if err != nil {
		p.Fatal(err)
	}
	if res.Failure != nil {
		p.seen[res.Failure.Code]++
		if after := p.bed.m.Sizes(); res.Failure.Detail == "" || after.HistoryBytes > before.HistoryBytes ||
			after.Keys != before.Keys {
			p.Fatalf("%+v failed, but changed the state: %+v, before %+v", res.Failure, after, before)
		}
	}
	if res.Revision != p.model.revision() && res.Failure != nil {
		p.Fatalf("a failure raised the revision to %d", res.Revision)
	}
	return res
}

// step applies one random command to both stores, and compares the results.
func (p *modelRun) step() {
	switch p.random.Below(12) {
	case 0:
		id := kv.LeaseID(1 + p.random.Below(2))
		if res := p.apply(kv.Grant{ID: id, TTL: kv.MinTTL}); (res.Failure != nil) != p.model.leases[id] {
			p.Fatalf("Grant = %+v, want a failure exactly if the lease exists", res)
		}
		p.model.leases[id] = true
	case 1:
		id := kv.LeaseID(1 + p.random.Below(2))
		if res := p.apply(kv.Revoke{ID: id}); (res.Failure == nil) != p.model.leases[id] {
			p.Fatalf("Revoke = %+v, want success exactly if the lease exists", res)
		}
		d := p.model.newDraft()
		for _, k := range keysInSpan(p.model.current(), kv.Prefix("")) {
			if k.Lease == id {
				d.remove(k.Key)
			}
		}
		d.commit()
		delete(p.model.leases, id)
	case 2:
		r := p.model.revision() - kv.Revision(min(p.random.Below(8), int(p.model.revision()))) +
			kv.Revision(p.random.Below(9)/8)
		want := ""
		if r <= p.model.compacted {
			want = kv.FailCompacted
		} else if r > p.model.revision() {
			want = kv.FailFuture
		} else {
			p.model.compacted = r
		}
		if res := p.apply(kv.Compact{Revision: r}); (res.Failure == nil) != (want == "") || want != "" && res.Failure.Code != want {
			p.Fatalf("compact %d: %+v, want %q", r, res, want)
		}
	default:
		t := p.txn(1, p.model.revision())
		want, code := p.model.txn(t)
		got := p.apply(t)
		if code != "" {
			if got.Failure == nil || got.Failure.Code != code {
				p.Fatalf("%+v: %+v, want failure %q", t, got, code)
			}
			return
		}
		want.Revision = p.model.revision()
		if diff := cmp.Diff(want, got); diff != "" {
			p.Fatalf("%s: %s", formatTxn(t), diff)
		}
	}
	p.checkReads()
}

func formatTxn(t kv.Txn) string { return fmt.Sprintf("%q", kv.Encode(t)) }

// checkReads compares ranges, events, leases and sizes with the naive store.
func (p *modelRun) checkReads() {
	v := p.bed.m.View()
	for range 4 {
		r := kv.Range{Span: p.span(), Limit: p.random.Below(4),
			Revision: kv.Revision(p.random.Below(int(p.model.revision()) + 2)), CountOnly: p.oneIn(6),
			NoCount: p.oneIn(4)}
		want, code := p.model.read(r, p.model.current())
		got, fail := v.Range(r)
		if fail != nil && fail.Code != code || fail == nil && code != "" {
			p.Fatalf("%+v: %v, want %q", r, fail, code)
		}
		if fail == nil && !cmp.Equal(want, got) {
			p.Fatalf("%+v: %s", r, cmp.Diff(want, got))
		}
	}
	p.checkEvents(v)
	for id := kv.LeaseID(1); id <= 2; id++ {
		var want []string
		for _, k := range keysInSpan(p.model.current(), kv.Prefix("")) {
			if k.Lease == id {
				want = append(want, k.Key)
			}
		}
		if info, ok := v.Lease(id); ok != p.model.leases[id] || !slices.Equal(info.Keys, want) {
			p.Fatalf("lease %d: %+v, want %v", id, info, want)
		}
	}
	if s := v.Sizes(); s.Keys != len(p.model.current()) || s.HistoryBytes < 0 ||
		s.Revisions != uint64(p.model.revision()-max(1, p.model.compacted)) {
		p.Fatalf("Sizes = %+v, which disagrees with the model", s)
	}
}

// checkEvents reads the events of a random span in small pages, and compares them with the model's.
func (p *modelRun) checkEvents(v *kv.View) {
	span, limit, bytes, prev := p.span(), p.random.Below(3), p.random.Below(2)*100, p.oneIn(2)
	from := kv.Revision(p.random.Below(int(p.model.revision()) + 2))
	var got, want []kv.Event
	for _, e := range p.model.events {
		if e.KV.Mod >= from && spanContains(span, e.KV.Key) {
			if !prev || e.KV.Mod <= p.model.compacted {
				e.Prev = nil
			}
			want = append(want, e)
		}
	}
	for next := from; next <= v.Revision(); {
		list, after, fail := v.Events(next, span, limit, bytes, prev)
		if from < p.model.compacted {
			if fail == nil || fail.Code != kv.FailCompacted {
				p.Fatalf("events from %d: %v", from, fail)
			}
			return
		}
		if fail != nil || after <= next || after > v.Revision()+1 {
			p.Fatalf("events from %d: up to %d, %v", next, after, fail)
		}
		for _, e := range list {
			if e.KV.Mod < next || e.KV.Mod >= after {
				p.Fatalf("the events from revision %d up to %d include one of revision %d", next, after, e.KV.Mod)
			}
		}
		got, next = append(got, list...), after
	}
	if diff := cmp.Diff(want, got); diff != "" {
		p.Fatalf("events from %d of %+v: %s", from, span, diff)
	}
}

func TestStoreMatchesNaiveModel(t *testing.T) {
	seen := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		p := &modelRun{T: t, generator: generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}, bed: newTestbed(t),
			model: newNaiveStore(), seen: seen}
		for range 300 { // enough for the rarest failure to occur about sixty times
			p.step()
		}
		checkRoundTrip(t, p.bed.m)
	})
	for _, code := range []string{kv.FailCompacted, kv.FailFuture, kv.FailNoLease, kv.FailNoKey, kv.FailDuplicateKey, kv.FailNotANumber,
		kv.FailOverflow, kv.FailNotAList, kv.FailTooLarge, kv.FailLeaseExists} {
		if seen[code] < 20 {
			t.Errorf("failure %q occurred only %d times, too few to be covered", code, seen[code])
		}
	}
}

// checkRoundTrip checks that a state has the same bytes and sizes after it was written and read back.
func checkRoundTrip(t rapid.TB, m *kv.Machine) {
	t.Helper()
	var first bytes.Buffer
	if _, err := m.View().WriteTo(&first); err != nil {
		t.Fatal(err)
	}
	v, err := kv.Read(bytes.NewReader(first.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	var second bytes.Buffer
	if _, err := v.WriteTo(&second); err != nil || !bytes.Equal(first.Bytes(), second.Bytes()) {
		t.Fatalf("the state of %d bytes changed in a round trip (%d, %v)", first.Len(), second.Len(), err)
	}
	if diff := cmp.Diff(m.Sizes(), v.Sizes()); diff != "" {
		t.Fatal(diff)
	}
}
