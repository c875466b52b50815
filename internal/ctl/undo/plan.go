package undo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
	"strings"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/frontend/consul"
	"paxos/internal/kv"
)

// keyState says how a key of the running store compares with the source, the old state that is being restored. After
// the key's write, it says how that write ended.
type keyState string

const (
	missing      keyState = "missing" // also used for a key whose value is lost
	different    keyState = "different"
	equal        keyState = "equal"
	createdSince keyState = "created since"
	notCompared  keyState = "not compared" // the user may not read the key
	leaseEnded   keyState = "lease ended"

	written      keyState = "written"
	changedSince keyState = "changed meanwhile"
)

// item is a selected key. It does not hold the value, so a plan needs memory only for the keys' names.
type item struct {
	key               string
	state             keyState
	create, sourceMod kv.Revision // the key's create and mod revisions in the source
	liveMod           kv.Revision // its mod revision in the store, also after the write; 0 if the key is missing
	lease, liveLease  kv.LeaseID  // in the source, and in the store
	// annotation holds Consul's flags, and is written with the key. It may be nil.
	annotation *client.RestoredValue
	// size and liveSize are the bytes of the value in the source and in the store. growth is what the write adds to
	// the bytes of a quota.
	size, liveSize, growth int32
	mayBeApplied           bool // an earlier attempt to write the key may have been applied
}

// plan lists the keys in which the running store differs from the old state that is being restored.
type plan struct {
	*undoRun
	items          []item  // sorted by key; equal keys without a lease are only counted
	writes         []*item // the items to write, sorted by key
	equal          int
	lost           int         // number of keys that exist, but whose value is lost to disk damage
	unblockedCount int         // number of keys that are skipped because they are in supplier.unblockedKeys
	comparedAt     kv.Revision // every key was read at this revision or later
	// isVacant reports that the store has no key from the first key of a file to its last, and that the user may read
	// that whole range.
	isVacant bool
	// leases says what becomes of each lease that the items have in the source.
	leases map[kv.LeaseID]*leasePlan
}

func (p *plan) count(s keyState) (n int) {
	for i := range p.items {
		if p.items[i].state == s {
			n++
		}
	}
	return n
}

// selectWrites sets p.writes.
func (p *plan) selectWrites() {
	for i := range p.items {
		if it := &p.items[i]; it.state == missing || p.overwrite && (it.state == different || it.state == notCompared) {
			p.writes = append(p.writes, it)
		}
	}
}

// liveKey is a key as the store has it now.
type liveKey struct {
	client.KV
	isLost bool
}

// planner compares the store with a source. It reads each page at the current revision, so a compaction cannot make it
// fail.
type planner struct {
	*plan
	annotations map[string]client.KV // the store's kv.Lasting annotations in one page, by the key that they describe
	// sourceHasFlags saves a search for each key's annotation in a source that has none.
	sourceHasFlags bool
	progress       *cli.Progress
}

// compare compares the selected keys of the source with the store.
func (u *undoRun) compare(ctx context.Context) (*plan, error) {
	// The empty transaction needs no right. It also brings the log time up to date, which planLeases reads.
	now, err := u.txn(ctx, client.Txn{})
	if u.CancelSlowWarning(); err != nil {
		return nil, err
	}
	if err := u.checkOrigin(ctx, kv.Revision(now.Revision)); err != nil {
		return nil, err
	}
	lists, total := make([][]kv.KeyValue, len(u.spans)), 0
	for i, span := range u.spans {
		lists[i] = u.keysIn(u.source.State, span)
		total += len(lists[i])
	}
	flags, _ := u.source.State.Range(kv.Range{Span: kv.Lasting.Span(kv.Prefix("")), CountOnly: true})
	p := &planner{plan: &plan{undoRun: u, comparedAt: kv.Revision(now.Revision)}, sourceHasFlags: flags.Count > 0,
		progress: u.StartProgress("compared", total)}
	defer p.progress.Finish()
	if u.source.File != nil {
		return p.plan, p.compareFile(ctx, lists[0])
	}
	for i, span := range u.spans {
		if err := p.compareSpan(ctx, span, lists[i]); isDenied(err) {
			// Replace the store's message, because it may name the hidden keys that hold Consul's flags.
			return nil, exit.Errorf(exit.Denied, "nothing was changed; "+rightsHint, "you may not read all keys that "+
				"%s may select; a pattern needs all keys with the text before its first *", u.Selection.String())
		} else if err != nil {
			return nil, err
		}
	}
	return p.plan, nil
}

// compareSpan compares a range of the store with the source's keys in it, page by page. Each later page begins with the
// last key of the page before, because the next possible key could exceed the limit on a key's length.
func (p *planner) compareSpan(ctx context.Context, rest kv.Span, old []kv.KeyValue) error {
	for lastCompared := ""; ; {
		live, more, err := p.readPage(ctx, rest, pageKeys)
		if err != nil {
			return err
		}
		if len(live) > 0 && live[0].Key == lastCompared {
			if live = live[1:]; more && len(live) == 0 { // the page had room only for that key
				rest.Key = lastCompared + "\x00"
				continue
			}
		}
		if more {
			lastCompared = live[len(live)-1].Key
			rest.Key = lastCompared
		}
		done, err := p.comparePage(ctx, old, live, more)
		if old = old[done:]; err != nil || !more {
			return err
		}
	}
}

// compareFile compares the keys of a file, which may lie anywhere in the store. Each page begins at a key of the file,
// and is long only if the page before had many of them. So the work does not grow with the store's other keys. A range
// that is refused, because the user may not read all of it, is halved.
func (p *planner) compareFile(ctx context.Context, keys []kv.KeyValue) (err error) {
	const minPageKeys = 500
	total := len(keys)
	p.items = make([]item, 0, total)
	for width, size := total, minPageKeys; len(keys) > 0 && err == nil; {
		old := keys[:min(width, len(keys))]
		live, more, readErr := p.readPage(ctx, spanOf(old), size)
		if isRefusedWhole(readErr) && len(old) > 1 {
			width = len(old) / 2
		} else if err = readErr; err == nil {
			p.isVacant = len(old) == total && len(live) == 0
			var done int
			done, err = p.comparePage(ctx, old, live, more)
			keys, width, size = keys[done:], 2*len(old), min(minPageKeys+2*done, pageKeys)
		}
	}
	switch {
	case !isRefusedWhole(err):
		return err
	case !isDenied(err):
		return refusal(keys[0].Key, err)
	case !p.overwrite:
		return exit.Errorf(exit.Denied, "nothing was written; --overwrite writes keys without comparing them; "+
			rightsHint, "you may not read the key %s, so it cannot be compared", displayKey(keys[0].Key))
	}
	p.annotations = nil
	for i := range keys {
		p.add(&keys[i], nil)
		p.items[len(p.items)-1].state = notCompared
	}
	return nil
}

// spanOf returns the smallest span that has all of some sorted keys.
func spanOf(keys []kv.KeyValue) kv.Span {
	return kv.Span{Key: keys[0].Key, End: keys[len(keys)-1].Key + "\x00"}
}

// readPage reads up to size keys at the beginning of a span. If a value in the page is lost, it reads the values one by
// one.
func (p *planner) readPage(ctx context.Context, span kv.Span, size int) (live []liveKey, more bool, _ error) {
	readWith := func(opts ...client.ReadOption) (client.Keys, error) {
		return cli.WithinTimeout(ctx, p.Env, func(ctx context.Context) (client.Keys, error) {
			return p.cluster.Page(ctx, client.From(span.Key, span.End), "", append(opts, client.PageSize(size))...)
		})
	}
	page, err := readWith()
	lacksValues := isLost(err)
	if lacksValues {
		page, err = readWith(client.KeysOnly())
	}
	for _, k := range page.Keys {
		entry := liveKey{KV: k}
		if lacksValues && p.selects(k.Key) && err == nil {
			entry, err = p.readKey(ctx, k)
		}
		live = append(live, entry)
	}
	return live, page.More, err
}

// readKey reads the value of k. If the key has been deleted meanwhile, the result has revision 0.
func (u *undoRun) readKey(ctx context.Context, k client.KV) (liveKey, error) {
	got, err := cli.WithinTimeout(ctx, u.Env, func(ctx context.Context) (client.Got, error) {
		return u.cluster.Get(ctx, k.Key)
	})
	switch {
	case isLost(err):
		return liveKey{k, true}, nil
	case errors.Is(err, client.ErrNotFound):
		return liveKey{KV: client.KV{Key: k.Key}}, nil
	}
	return liveKey{KV: got.KV}, err
}

// readAnnotations reads the annotations of some sorted keys into p.annotations.
func (p *planner) readAnnotations(ctx context.Context, keys []kv.KeyValue) error {
	p.annotations = map[string]client.KV{}
	return inHalves(keys, isTooLarge, func(keys []kv.KeyValue) error {
		err := p.readAll(ctx, kv.Lasting.Span(spanOf(keys)), 0, func(a client.KV) error {
			p.annotations[strings.TrimPrefix(a.Key, kv.Lasting.Key(""))] = a
			return nil
		})
		if isTooLarge(err) && len(keys) == 1 {
			return nil // the key is too long to have an annotation
		}
		return err
	})
}

// comparePage compares a page of the store's keys (live) with the source's keys (old), and returns how many of the
// source's keys the page covers. Both lists are sorted. more reports whether another page follows.
func (p *planner) comparePage(ctx context.Context, old []kv.KeyValue, live []liveKey, more bool) (int, error) {
	if more {
		old = old[:sort.Search(len(old), func(i int) bool { return old[i].Key > live[len(live)-1].Key })]
	}
	if err := p.readAnnotations(ctx, old); err != nil {
		return 0, err
	}
	done := len(old)
	p.progress.Add(done)
	live = slices.DeleteFunc(live, func(k liveKey) bool { return k.Mod == 0 || !p.selects(k.Key) })
	for len(old)+len(live) > 0 {
		switch {
		case len(old) == 0 || len(live) > 0 && live[0].Key < old[0].Key:
			if p.source.File == nil { // a file does not say which keys there were
				p.items = append(p.items,
					item{key: live[0].Key, state: createdSince, liveMod: kv.Revision(live[0].Mod)})
			}
			live = live[1:]
		case len(live) == 0 || old[0].Key < live[0].Key:
			p.add(&old[0], nil)
			old = old[1:]
		default:
			p.add(&old[0], &live[0])
			old, live = old[1:], live[1:]
		}
	}
	return done, nil
}

// add compares a key of the source with the same key in the store, and adds the result to the plan. live is nil if the
// store lacks the key. If the key has a lease in the source, planLeases has the last word.
func (p *planner) add(old *kv.KeyValue, live *liveKey) {
	if p.supplier.unblockedKeys[old.Key] {
		p.unblockedCount++
		return
	}
	value := p.source.value(old.Key)
	it := item{key: old.Key, state: missing, create: old.Create, sourceMod: old.Mod, lease: old.Lease,
		size: int32(len(value))}
	if live != nil {
		it.liveMod, it.liveLease = kv.Revision(live.Mod), *cmp.Or(live.Lease, new(kv.LeaseID))
		it.liveSize, it.annotation = int32(len(live.Text())), p.restoredFlags(old, live)
	} else if flags := p.sourceFlags(old); flags != "" {
		it.annotation = &client.RestoredValue{Value: []byte(flags)}
	}
	if p.source.File != nil {
		it.sourceMod = 0
	}
	switch {
	case live == nil:
	case live.isLost:
		p.lost++
		it.liveSize = it.size                               // the size of a lost value is not reported
		if it.liveLease != 0 && it.liveLease != old.Lease { // a write would detach the key from its lease
			it.state = different
		}
	case it.annotation != nil || live.Text() != value || old.Lease == 0 && it.liveLease != 0:
		it.state = different
	case old.Lease == 0:
		p.equal++
		return
	default:
		it.state = equal
	}
	it.growth = p.growth(&it)
	p.items = append(p.items, it)
}

// growth returns the bytes that the write of a key and of its annotation adds to a quota.
func (p *planner) growth(it *item) int32 {
	bytes := int(it.size - it.liveSize)
	if it.liveMod == 0 {
		bytes += len(it.key) + kv.KeyOverhead
	}
	if it.annotation != nil {
		replaced, exists := p.annotations[it.key]
		if bytes += len(it.annotation.Value) - len(replaced.Text()); !exists {
			bytes += len(kv.Lasting.Key(it.key)) + kv.KeyOverhead
		}
	}
	return int32(bytes)
}

// restoredFlags returns the annotation (a hidden key beside the key) that restores a key's Consul flags, or nil if the
// flags are unchanged. An annotation that is older than the key belongs to a deleted key of that name, and counts as
// empty. A Consul session that holds the key still holds it afterwards.
func (p *planner) restoredFlags(old *kv.KeyValue, live *liveKey) *client.RestoredValue {
	liveFlags := p.annotations[old.Key]
	restored := &client.RestoredValue{Mod: new(liveFlags.Mod)}
	if liveFlags.Mod < live.Create {
		liveFlags = client.KV{}
	} else if liveFlags.Lease != nil {
		restored.Lease = *liveFlags.Lease
	}
	sourceFlags := p.sourceFlags(old)
	if liveFlags.Text() == sourceFlags {
		return nil
	}
	value, differs := consul.CopyFlags(liveFlags.Text(), sourceFlags)
	if restored.Value = []byte(value); !differs {
		return nil
	}
	return restored
}

// sourceFlags returns the value of the annotation that holds a key's Consul flags (kv.Lasting) in the source, or "". An
// annotation that is older than the key belongs to a deleted key of that name.
func (p *planner) sourceFlags(k *kv.KeyValue) string {
	if !p.sourceHasFlags {
		return ""
	}
	if a, has := p.source.State.Get(kv.Lasting.Key(k.Key)); has && a.Mod >= k.Create {
		return a.Value
	}
	return ""
}
