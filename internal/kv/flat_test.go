package kv_test

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A Flat is a transaction from the etcd or Consul front end. The clients of these front ends may use any bytes as a
// key. In this file, such a key is a name, and kv.FlatKey(name) is the key under which it is stored. Hidden keys have
// no name: they are the store's own keys, such as those of locks, and annotations. An annotation holds extra data about
// another key, its subject.

// nameGenerator generates names that mostly resemble the store's reserved keys.
var nameGenerator = rapid.Custom(func(t *rapid.T) string {
	stem := rapid.SampledFrom([]string{"a", "locks", "values", "elections", "z", "\x00"}).Draw(t, "stem")
	rest := rapid.SliceOfN(rapid.SampledFrom([]string{"/", ".", "0", "\xff", "\x00", "\x01", "\x02", "n"}), 0, 4)
	return stem + strings.Join(rest.Draw(t, "rest"), "")
})

var nameSpanGenerator = rapid.Custom(func(t *rapid.T) kv.Span {
	key := nameGenerator.Draw(t, "key")
	return rapid.SampledFrom([]kv.Span{{Key: key}, kv.Prefix(key), {Key: key, End: "\x00"},
		{Key: key, End: nameGenerator.Draw(t, "end")}}).Draw(t, "span")
})

func spanHasName(s kv.Span, name string) bool {
	return s.End == "" && name == s.Key || s.End != "" && name >= s.Key && (s.End == "\x00" || name < s.End)
}

func TestFlatKeyKeepsOrderAndAvoidsReservedKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b, span := nameGenerator.Draw(t, "a"), nameGenerator.Draw(t, "b"), nameSpanGenerator.Draw(t, "span")
		key := kv.FlatKey(a)
		if _, _, annotation := kv.AnnotationOf(key); kv.FlatName(key) != a || kv.Reserved(key) || annotation {
			t.Fatalf("%q is stored as %q", a, key)
		}
		if cmp.Compare(a, b) != cmp.Compare(key, kv.FlatKey(b)) {
			t.Fatalf("%q and %q change their order", a, b)
		}
		if kv.FlatSpan(span).Shows(key) != spanHasName(span, a) || kv.FlatNames(kv.FlatSpan(span)) != span {
			t.Fatalf("%q is stored as %q", span, kv.FlatSpan(span))
		}
	})
}

// applyFlatOp applies one operation as a Flat transaction, as the etcd and Consul front ends send it.
func applyFlatOp(b *testbed, s *sequencer, op kv.Op) kv.Result {
	return b.resultAs("", s.command(kv.Encode(kv.Flat{Txn: kv.Txn{Then: []kv.Op{op}}})))
}

// naiveRange is a range over a map of names.
func naiveRange(all map[string]kv.KeyValue, span kv.Span, r kv.Range) (want kv.Response) {
	within := func(n, least, most kv.Revision) bool { return n >= least && (most == 0 || n <= most) }
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if k, f := all[name], r.Filter; spanHasName(span, name) {
			if want.Count++; within(k.Mod, f.MinMod, f.MaxMod) && within(k.Create, f.MinCreate, f.MaxCreate) {
				want.KVs = append(want.KVs, k)
			}
		}
	}
	slices.SortStableFunc(want.KVs, func(a, b kv.KeyValue) int {
		if r.Sort.Descending {
			a, b = b, a
		}
		return [...]int{cmp.Compare(a.Key, b.Key), cmp.Compare(a.Version, b.Version), cmp.Compare(a.Create, b.Create),
			cmp.Compare(a.Mod, b.Mod), cmp.Compare(a.Value, b.Value)}[r.Sort.By]
	})
	if r.Limit > 0 && len(want.KVs) > r.Limit {
		want.KVs, want.More = want.KVs[:r.Limit], true
	}
	return want
}

func TestFlatTransactionsSkipHiddenKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b, s := newUsersTestbed(t), &sequencer{}
		for _, own := range [][]byte{kv.Append("v"), kv.Encode(kv.Acquire{Name: "n", TTL: 9000}),
			kv.Encode(kv.Acquire{Queue: kv.Elections, Name: "n", TTL: 9000})} {
			b.applyAs("", s.command(own))
		}
		applyFlatOp(b, s, kv.Op{Put: &kv.Put{Key: kv.Lasting.Key("a")}})
		all := map[string]kv.KeyValue{}
		past := map[kv.Revision]map[string]kv.KeyValue{0: all}
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				name, value := nameGenerator.Draw(t, "name"), rapid.StringN(0, 1, 1).Draw(t, "value")
				now, old := applyFlatOp(b, s, kv.Op{Put: &kv.Put{Key: kv.FlatKey(name), Value: value}}).Revision,
					all[name]
				all[name] = kv.KeyValue{Key: kv.FlatKey(name), Value: value, Create: cmp.Or(old.Create, now), Mod: now,
					Version: old.Version + 1}
				past[now] = maps.Clone(all)
			},
			"delete": func(t *rapid.T) {
				span, before := nameSpanGenerator.Draw(t, "span"), len(all)
				got := applyFlatOp(b, s, kv.Op{Delete: &kv.Delete{Span: kv.FlatSpan(span)}})
				maps.DeleteFunc(all, func(name string, _ kv.KeyValue) bool { return spanHasName(span, name) })
				if got.Responses[0].Count != before-len(all) || b.m.Sizes().Keys != len(all)+4 {
					t.Fatalf("delete = %+v leaves %d keys, want the model's and 4 hidden ones", got, b.m.Sizes().Keys)
				}
			},
			"compare": func(t *rapid.T) {
				span := nameSpanGenerator.Draw(t, "span")
				none := kv.Txn{If: []kv.Compare{{Span: kv.FlatSpan(span), Target: kv.TargetCreate}}}
				got := b.resultAs("", s.command(kv.Encode(kv.Flat{Txn: none})))
				if got.Succeeded != (naiveRange(all, span, kv.Range{}).Count == 0) {
					t.Fatalf("compare = %+v, want success exactly if the span has no names", got)
				}
			},
			"range": func(t *rapid.T) {
				span, bound := nameSpanGenerator.Draw(t, "span"), rapid.SampledFrom([]kv.Revision{0, 0, 7, 12})
				r := kv.Range{Span: kv.FlatSpan(span), Limit: rapid.IntRange(0, 3).Draw(t, "limit"),
					Revision: rapid.SampledFrom(slices.Sorted(maps.Keys(past))).Draw(t, "revision"),
					Sort: kv.Sort{By: kv.SortTarget(rapid.IntRange(0, 4).Draw(t, "by")),
						Descending: rapid.Bool().Draw(t, "down")},
					Filter: kv.Filter{MinMod: bound.Draw(t, "min mod"), MaxMod: bound.Draw(t, "max mod"),
						MinCreate: bound.Draw(t, "min create"), MaxCreate: bound.Draw(t, "max create")}}
				got, want := applyFlatOp(b, s, kv.Op{Range: &r}).Responses[0], naiveRange(past[r.Revision], span, r)
				if !slices.Equal(got.KVs, want.KVs) || got.Count != want.Count || got.More != want.More {
					t.Fatalf("got %+v, want %+v", got, want)
				}
			},
		})
		checkRoundTrip(t, b.m)
	})
}

func TestFilterBoundsAreInclusive(t *testing.T) {
	b, s := newUsersTestbed(t), &sequencer{}
	var at [3]kv.Revision
	for i, key := range []string{"a", "b", "c"} {
		at[i] = applyFlatOp(b, s, kv.Op{Put: &kv.Put{Key: key}}).Revision
	}
	for _, f := range []kv.Filter{{MinMod: at[1], MaxMod: at[1]}, {MinCreate: at[1], MaxCreate: at[1]}} {
		got := applyFlatOp(b, s, kv.Op{Range: &kv.Range{Span: kv.Prefix(""), Filter: f}}).Responses[0]
		if len(got.KVs) != 1 || got.KVs[0].Key != "b" || got.Count != 3 {
			t.Errorf("range with the filter %+v = %+v, want only b, and Count 3", f, got)
		}
	}
}

func TestOnlyFlatMaySortAndUseLargerValues(t *testing.T) {
	b, s := newUsersTestbed(t), &sequencer{}
	large := kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k", Value: strings.Repeat("v", 3<<19)}}}}
	sorted := kv.Txn{Then: []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: "k"}, Sort: kv.Sort{Descending: true}}}}}
	for i, txn := range []kv.Txn{large, sorted} {
		if kv.Check(s.command(kv.Encode(txn))) == nil || kv.Check(s.command(kv.Encode(kv.Flat{Txn: txn}))) != nil {
			t.Errorf("transaction %d must be accepted as a Flat, and only as a Flat", i)
		}
	}
	applyFlatOp(b, s, large.Then[0])
	read := kv.Op{Range: &kv.Range{Span: kv.Span{Key: "k"}}}
	if got := b.resultAs("", s.command(kv.Encode(kv.Txn{Then: []kv.Op{read}}))); codeOf(got.Failure) != kv.FailResult {
		t.Errorf("a Txn must fail with FailResult, as it does in old logs: %v", got.Failure)
	}
	if got := applyFlatOp(b, s, read); got.Failure != nil {
		t.Error(got.Failure)
	}
}

func TestLastingAnnotationOutlivesLeaseIfSubjectExists(t *testing.T) {
	b, s := newUsersTestbed(t), &sequencer{}
	b.applyAs("", s.command(kv.Encode(kv.Grant{ID: 7, TTL: 9000})))
	applyFlatOp(b, s, kv.Op{Put: &kv.Put{Key: "stays"}})
	for _, key := range []string{"goes", kv.Lasting.Key("stays"), kv.Lasting.Key("goes"), kv.Lasting.Key("none"),
		kv.Leased.Key("stays")} {
		applyFlatOp(b, s, kv.Op{Put: &kv.Put{Key: key, Value: "v", Lease: 7}})
	}
	applyFlatOp(b, s, kv.Op{Put: &kv.Put{Key: "none"}}) // created after its annotation
	ended := b.resultAs("", s.command(kv.Encode(kv.Revoke{ID: 7}))).Revision
	got, _ := b.m.Get(kv.Lasting.Key("stays"))
	if got.Value != "v" || got.Lease != 0 || got.Mod != ended || b.m.Sizes().Keys != 3 {
		t.Errorf("after the revoke at revision %d: %d keys and the annotation %+v; want 3 keys and no lease",
			ended, b.m.Sizes().Keys, got)
	}
	checkRoundTrip(t, b.m)
}

func TestAnnotationsHaveTheRightsOfTheirSubjects(t *testing.T) {
	b, s := newTestbedWithUsers(t, kv.Permission{Span: kv.Span{Key: "a", End: "m"}, Access: kv.MayReadWrite})
	for span, want := range map[kv.Span]string{
		{Key: kv.Lasting.Key("b")}:                     "",
		{Key: kv.Public.Key("z")}:                      "",
		kv.Leased.Span(kv.Prefix("b")):                 "",
		{Key: kv.Lasting.Key("z")}:                     kv.FailDenied,
		kv.Leased.Span(kv.Span{Key: "b", End: "\x00"}): kv.FailDenied,
		{Key: kv.Public.Key(""), End: "z"}:             kv.FailDenied,
	} {
		remove := kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: span}}}}}
		if got := codeOf(b.resultAs("ann", s.command(kv.Encode(remove))).Failure); got != want {
			t.Errorf("deleting %q fails with %q, want %q", span, got, want)
		}
	}
	plain := kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Public.Span(kv.Prefix(""))}}}}
	if got := codeOf(b.resultAs("ann", s.command(kv.Encode(plain))).Failure); got != kv.FailDenied {
		t.Errorf("deleting public annotations in an ordinary Txn fails with %q, want FailDenied", got)
	}
}

// In the response for a lease, Count is the TTL in seconds, or 0 if it was not renewed. More means that it was denied.
func TestRenewReportsEachLease(t *testing.T) {
	b, s := newTestbedWithUsers(t, kv.Permission{Span: kv.Span{Key: "a", End: "m"}, Access: kv.MayReadWrite})
	for id, keys := range [][]string{1: {"b", kv.Lasting.Key("b")}, 2: {"b2", kv.Lasting.Key("z")}} {
		for _, key := range keys {
			b.applyAs(kv.Root, s.command(kv.Encode(kv.Grant{ID: kv.LeaseID(id), TTL: paxos.LogTime(5000 * id)})))
			put := kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Lease: kv.LeaseID(id)}}}}}
			b.applyAs(kv.Root, s.command(kv.Encode(put)))
		}
	}
	got := b.resultAs("ann", s.command(kv.Encode(kv.Renew{IDs: []kv.LeaseID{1, 2, 3}}))).Responses
	if len(got) != 3 || got[0].Count != 5 || got[0].More || got[1].Count != 0 || !got[1].More || got[2].Count != 0 {
		t.Errorf("%+v; want one renewed, one denied, one gone", got)
	}
	for id, want := range map[kv.LeaseID]uint64{1: 1, 2: 0} {
		if l, _ := b.m.Lease(id); l.Renewal != want {
			t.Errorf("lease %v was renewed %d times", id, l.Renewal)
		}
	}
}
