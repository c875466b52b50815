package kv_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// raiseToQuotas raises the version of a testbed until it knows quotas.
func (b *testbed) raiseToQuotas() *testbed {
	for b.m.Version() < paxos.QuotaVersion {
		b.applyOne(1, raiseCommand(b.m.Version()+1))
	}
	return b
}

// quotaTestbed applies commands at a log time that the test sets.
type quotaTestbed struct {
	*testbed
	sequencer
	now paxos.LogTime
}

func newQuotaTestbed(t *testing.T, quotas ...kv.Quota) *quotaTestbed {
	b := &quotaTestbed{testbed: newConfiguredTestbed(t).raiseToQuotas(), now: hour}
	for _, q := range quotas {
		b.want("", q)
	}
	return b
}

func (b *quotaTestbed) result(key string, body []byte) kv.Result {
	r, err := kv.DecodeResult(b.applyOne(b.now, withAdmitted(withKey(b.command(body), key), b.m.Applied())).Result)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

// want applies a command, and checks the code of its failure.
func (b *quotaTestbed) want(code string, command any) kv.Result {
	b.t.Helper()
	r := b.result("", kv.Encode(command))
	if codeOf(r.Failure) != code {
		b.t.Fatalf("%.100v fails with %v, want %q", command, r.Failure, code)
	}
	return r
}

// putCounting returns a put whose key counts exactly this many bytes.
func putCounting(key string, bytes int) kv.Txn {
	return singlePut(key, strings.Repeat("v", bytes-kv.KeyOverhead-len(key)))
}

func deleteKey(key string) kv.Op { return kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: key}}} }

func TestQuotaRefusesOnlyGrowthOfItsPrefix(t *testing.T) {
	b := newQuotaTestbed(t, kv.Quota{Prefix: "b/", Bytes: 2000})
	b.want("", putCounting("b/1", 1000))
	b.want(kv.FailQuota, putCounting("b/2", 1001))
	b.want(kv.FailQuota, kv.Flat{Txn: putCounting("b/2", 1001)})
	b.want("", putCounting("b/2", 1000))
	b.want("", putCounting("b0", 9000))
	b.want(kv.FailQuota, putCounting("b/2", 1101))
	b.want("", putCounting("b/2", 1100)) // an overwrite may exceed the quota by 5 %

	b.want("", kv.Quota{Prefix: "b/", Bytes: kv.MinQuotaBytes})
	b.want(kv.FailQuota, putCounting("b/2", 1101))
	b.want("", putCounting("b/2", 1100))
	b.want("", kv.Txn{Then: append(putCounting("b/3", 1000).Then, deleteKey("b/2"))})
	b.want("", kv.Txn{Then: []kv.Op{deleteKey("b/1")}})
	if b.m.Full() {
		t.Error("a quota has made the state full")
	}
	b.want("", kv.RemoveQuota{Prefix: "b/"})
	b.want("", putCounting("b/4", 9000))
}

func TestQuotaBoundsKeys(t *testing.T) {
	b := newQuotaTestbed(t, kv.Quota{Prefix: "b/", Bytes: 1 << 20, Keys: 1})
	b.want("", singlePut("b/1", ""))
	b.want("", singlePut("b/1", "longer"))
	b.want("", kv.Flat{Txn: singlePut(kv.Lasting.Key("b/1"), "an annotation is not a key")})
	b.want(kv.FailQuota, singlePut("b/2", ""))
}

func TestQuotaRefusalChangesNothing(t *testing.T) {
	b := newQuotaTestbed(t, kv.Quota{Prefix: "locks/", Bytes: 1024}, kv.Quota{Prefix: "b/", Bytes: 1024})
	large, before := strings.Repeat("v", 1024), b.m.Sizes()
	b.want(kv.FailQuota, kv.Acquire{Name: "l", TTL: hour, Value: large})
	b.want(kv.FailQuota, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "a"}},
		{Put: &kv.Put{Key: "b/", Value: large, TTL: hour}}}})
	put := kv.EncodePut("b/", []byte(large))
	if r := b.result("retry", put); codeOf(r.Failure) != kv.FailQuota || r.Revision != 1 {
		t.Errorf("the put gets %+v", r)
	}
	if after := b.m.Sizes(); after.ChargedBytes != before.ChargedBytes || after.Leases+after.IdempotencyKeys != 0 {
		t.Errorf("the state has changed from %+v to %+v", before, after)
	}
	if b.want("", kv.RemoveQuota{Prefix: "b/"}); b.result("retry", put).Failure != nil {
		t.Error("the refused put cannot be repeated with its idempotency key")
	}
}

func TestQuotasDoNotOverlapAndHaveUniqueLabels(t *testing.T) {
	b := newQuotaTestbed(t, kv.Quota{Prefix: "b/", Bytes: 1024}, kv.Quota{Prefix: "a/", Label: "a", Bytes: 1024},
		kv.Quota{Prefix: "c/", Bytes: 1024}, kv.Quota{Prefix: "a/", Bytes: 2048})
	b.want(kv.FailQuotaConflict, kv.Quota{Prefix: "b", Bytes: 1024})
	b.want(kv.FailQuotaConflict, kv.Quota{Prefix: "b/x", Bytes: 1024})
	b.want(kv.FailQuotaConflict, kv.Quota{Prefix: "d/", Label: "a", Bytes: 1024})
	b.want(kv.FailNoQuota, kv.RemoveQuota{Prefix: "b/x"})
	var labels []string
	for q := range b.m.Quotas() {
		labels = append(labels, q.Label)
	}
	if !slices.Equal(labels, []string{"a", "quota-1", "quota-2"}) {
		t.Errorf("the labels are %q", labels)
	}
}

func TestQuotaNeedsItsVersionAndRoot(t *testing.T) {
	b, s := newTestbedWithUsers(t, kv.Permission{Span: kv.Prefix(""), Access: kv.MayReadWrite})
	set := kv.Encode(kv.Quota{Prefix: "b/", Bytes: 1024})
	if r := b.resultAs(kv.Root, s.command(set)); codeOf(r.Failure) != kv.FailVersion {
		t.Errorf("an old cluster answers %+v", r)
	}
	for _, body := range [][]byte{set, kv.Encode(kv.RemoveQuota{Prefix: "b/"})} {
		if r := b.raiseToQuotas().resultAs("ann", s.command(body)); codeOf(r.Failure) != kv.FailDenied {
			t.Errorf("a user gets %+v", r)
		}
	}
}

func TestQuotaSlowsAPrefixThatAddsHistory(t *testing.T) {
	const valueBytes = 100_000
	for name, c := range map[string]struct{ quota, limit, allowance int }{
		"a small quota": {1 << 20, 1 << 40, 16 << 20},
		"a large quota": {20 << 20, 1 << 40, 20 << 20},
		"a small store": {1 << 20, 24_000_000, 2_000_000}, // half of the limit, a third of that, and two quotas
	} {
		b := newQuotaTestbed(t, kv.Quota{Prefix: "a/", Bytes: c.quota}, kv.Quota{Prefix: "b/", Bytes: c.quota})
		b.applyOne(b.now, maintenanceCommand(kv.Limit{Learner: "l1", Bytes: c.limit}))
		b.want("", singlePut("b/deleted", ""))
		put, start, added := kv.Encode(putCounting("b/k", valueBytes)), b.now, -valueBytes
		for b.now < start+minute {
			r := b.result("", put)
			if prefix, ms, isSlowed := r.Pause(); isSlowed && prefix == "b/" {
				b.want("", singlePut("a/k", ""))
				b.want("", kv.Txn{Then: []kv.Op{deleteKey("b/deleted")}})
				b.now += paxos.LogTime(ms)
			} else if added += valueBytes; r.Failure != nil || added > 3*c.allowance {
				t.Fatalf("%s: after %d bytes, a put gets %v", name, added, r.Failure)
			}
		}
		if added < 2*c.allowance-valueBytes || added > 2*c.allowance+valueBytes {
			t.Errorf("%s: the first minute has added %d bytes of history, want twice %d", name, added, c.allowance)
		}
	}
}

func TestChoresKeepTheRecentHistoryWhileThereIsRoom(t *testing.T) {
	b := newQuotaTestbed(t)
	for range 100 {
		b.want("", singlePut("k", "v"))
	}
	compactWith := func(keep kv.History) kv.Revision {
		for _, body := range b.m.Chores(b.now, keep) {
			b.applyOne(b.now, paxos.Command{Sequence: 1, Body: body})
		}
		return b.m.Compacted()
	}
	roomy, tight := kv.History{Revisions: 5, Recent: 20, Room: 1 << 20}, kv.History{Bytes: 100, Recent: 30, Room: 100}
	got := []kv.Revision{compactWith(roomy), compactWith(roomy), compactWith(tight), compactWith(tight)}
	if !slices.Equal(got[:3], []kv.Revision{20, 20, 30}) || got[3] <= 30 {
		t.Errorf("the history is compacted to %v", got)
	}
}

// walkedUsage counts a prefix from the list of all changes, by name.
func walkedUsage(v *kv.View, prefix string) (total kv.Usage, byName map[string]kv.Usage) {
	byName = map[string]kv.Usage{}
	for c := range v.Changes() {
		head := c.Head()
		kind, subject, isAnnotation := kv.AnnotationOf(head.Key)
		if !isAnnotation {
			subject = head.Key
		}
		if !strings.HasPrefix(subject, prefix) || kind == kv.Public {
			continue
		}
		name := subject
		for i := len(subject) - 1; i > len(prefix); i-- {
			if subject[i] == '/' {
				name = subject[:i+1]
			}
		}
		now, _ := v.Range(kv.Range{Span: kv.Span{Key: head.Key}, KeysOnly: true})
		named := byName[name]
		for _, u := range []*kv.Usage{&total, &named} {
			bytes := len(head.Key) + int(head.Size) + kv.KeyOverhead
			if len(now.KVs) == 0 || now.KVs[0].Mod != head.Mod {
				u.History += bytes
			} else if u.Bytes += bytes; !isAnnotation {
				u.Keys++
			}
		}
		byName[name] = named
	}
	return total, byName
}

var quotaPrefixes = []string{"b", "ba", "c", "d", "f/", "f/g/", "f/g", "locks/", "locks/q/", "values/", "\x00"}

func checkUsage(t *rapid.T, v *kv.View, prefix string) {
	for q := range v.Quotas() {
		if want, _ := walkedUsage(v, q.Prefix); q.Usage != want {
			t.Fatalf("the quota is %+v, and a walk counts %+v", q, want)
		}
	}
	all, _ := v.As(kv.Identity{})
	report, _ := all.Usage(prefix, 2)
	total, byName := walkedUsage(v, prefix)
	if report.Total != total || report.Names != len(byName) || len(report.Largest) != min(2, len(byName)) {
		t.Fatalf("the usage of %q is %+v, and a walk counts %+v", prefix, report, byName)
	}
	for _, part := range report.Largest {
		for name, u := range byName {
			if name == part.Name && u != part.Usage || u.Bytes+u.History > part.Bytes+part.History {
				t.Fatalf("the usage of %q is %+v, and a walk counts %+v", prefix, report, byName)
			}
		}
		delete(byName, part.Name)
	}
}

// quotaCommand returns a command of any kind, or one that concerns quotas, folders and annotations.
func (g *generator) quotaCommand(m *kv.Machine, s *sequencer) paxos.Command {
	key := g.pick("f/", "f/1", "f/g", "f/g/1", "f/g/2", "f/gh/1", "/r/1", "b", "\x00z")
	lease := kv.LeaseID(g.random.Below(3))
	switch g.random.Below(12) {
	case 0:
		return s.command(kv.Encode(kv.Quota{Prefix: g.pick(quotaPrefixes...), Bytes: 1024 << g.random.Below(3),
			Keys: g.random.Below(4)}))
	case 1:
		return s.command(kv.Encode(kv.RemoveQuota{Prefix: g.pick(quotaPrefixes...)}))
	case 2:
		return s.command(kv.Encode(singlePut(key, strings.Repeat("v", g.random.Below(400)))))
	case 3:
		annotation := []kv.Annotation{kv.Lasting, kv.Leased, kv.Catalog, kv.Public}[g.random.Below(4)].Key(key)
		return s.command(kv.Encode(kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: annotation, Lease: lease}}}}}))
	case 4:
		return s.command(kv.Encode(g.bundleParts()))
	}
	c := g.anyCommand(m)
	if c.Session == 1 {
		c.Session = 4 // the sequencer confirms all earlier commands of session 1
	}
	return c
}

func TestUsageEqualsAWalkOfTheKeys(t *testing.T) {
	refused := 0
	rapid.Check(t, func(t *rapid.T) {
		g, s := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}, &sequencer{}
		b, steady := newTestbed(t).raiseToQuotas(), newTestbed(t).raiseToQuotas()
		for i := range 100 {
			before := b.m.View()
			commands := []paxos.Command{g.quotaCommand(b.m, s), g.quotaCommand(b.m, s)}
			if g.oneIn(150) {
				commands = append(commands, maintenanceCommand(kv.MoveValues{}))
			}
			steady.apply(paxos.LogTime(i*minute), commands...)
			for _, o := range b.apply(paxos.LogTime(i*minute), commands...) {
				refused += bytes.Count(o.Result, []byte(kv.FailQuota))
			}
			if g.oneIn(10) {
				checkUsage(t, before, g.pick("", "f", "f/", "locks/", "\x00")) // later slots must not have changed it
			}
			if g.oneIn(25) {
				read, err := kv.Read(bytes.NewReader(b.encodedState()))
				if err != nil || b.m.Restore(read) != nil {
					t.Fatal(err)
				}
			}
		}
		if !bytes.Equal(b.encodedState(), steady.encodedState()) {
			t.Fatal("the restored machine differs from one that was never restored")
		}
		for _, v := range []*kv.View{b.m.View(), b.m.View().Successor(restoredAt), rejoined(t, b.encodedState())} {
			if checkUsage(t, v, ""); len(slices.Collect(v.Quotas())) != len(slices.Collect(b.m.Quotas())) {
				t.Fatal("a restore has lost quotas")
			}
		}
	})
	if refused == 0 {
		t.Error("no quota has refused a command")
	}
}

// rejoined returns a state after its way through a snapshot for etcd.
func rejoined(t *rapid.T, state []byte) *kv.View {
	var keys exportedKeys
	var remainder bytes.Buffer
	revision, _, err := kv.Split(bytes.NewReader(state), &keys, &remainder)
	if err != nil {
		t.Fatal(err)
	}
	importer, err := kv.ResumeImport(&remainder)
	for i := 0; i < len(keys) && err == nil; i++ {
		err = importer.Put(keys[i])
	}
	if err != nil {
		t.Fatal(err)
	}
	v, _ := importer.Finish(revision)
	return v
}

func TestQuotaChargesALargeOverwriteInFullAndADeletionForAMinute(t *testing.T) {
	overwrite := singlePut("b/k", "")
	for _, c := range []struct {
		command kv.Txn
		minutes int
	}{{overwrite, 4}, {kv.Txn{Then: []kv.Op{deleteKey("b/k")}}, 1}} {
		b := newQuotaTestbed(t, kv.Quota{Prefix: "b/", Bytes: 2 << 20})
		b.applyOne(b.now, maintenanceCommand(kv.Limit{Learner: "l1", Bytes: 1_200_000})) // 200,000 bytes a minute
		b.want("", putCounting("b/k", 1_000_000))
		b.want("", c.command)
		refusal := b.want(kv.FailSlowed, overwrite)
		if _, ms, _ := refusal.Pause(); ms/minute != c.minutes {
			t.Errorf("the pause is %d ms, want %d minutes", ms, c.minutes)
		}
	}
}
