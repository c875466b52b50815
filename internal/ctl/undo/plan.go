package undo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"paxos/client"
	"paxos/internal/ctl/cli"
	"paxos/internal/frontend/consul"
	"paxos/internal/kv"
	"paxos/paxos"
)

// keyState says how a key of the running store compares with the source, the old state that is being restored. After
// the key's write, it says how that write ended.
type keyState string

const (
	missing      keyState = "missing" // also used for a key whose value is lost
	different    keyState = "different"
	equal        keyState = "equal"
	createdSince keyState = "created since"
	leaseEnded   keyState = "lease ended"

	written      keyState = "written"
	changedSince keyState = "changed meanwhile"
	refused      keyState = "refused"
)

// item is a selected key. It does not hold the value, so a plan needs memory only for the keys' names.
type item struct {
	key               string
	state             keyState
	create, sourceMod kv.Revision // the key's create and mod revisions in the source
	liveMod           kv.Revision // its mod revision in the store; 0 if the key is missing
	lease             kv.LeaseID
	annotation        *client.RestoredValue // holds Consul's flags, and is written with the key; may be nil
	mayBeApplied      bool                  // an earlier attempt to write the key may have been applied
}

// plan lists the keys in which the running store differs from the old state that is being restored.
type plan struct {
	items          []item // sorted by key; equal keys are only counted
	equal          int
	lost           int         // number of keys that exist, but whose value is lost to disk damage
	unblockedCount int         // number of keys that are skipped because they are in undoRun.unblockedKeys
	comparedAt     kv.Revision // every key was read at this revision or later
}

func (p *plan) count(s keyState) (n int) {
	for i := range p.items {
		if p.items[i].state == s {
			n++
		}
	}
	return n
}

// liveKey is a key as the store has it now.
type liveKey struct {
	client.KV
	isLost bool
}

// planner compares the store with a source. It reads each page at the current revision, so a compaction cannot make it
// fail.
type planner struct {
	*undoRun
	plan
	leases      map[kv.LeaseID]bool
	annotations map[string]client.KV // the store's kv.Lasting annotations, by the key that they describe
	progress    *cli.Progress
}

// compare compares the selected keys of the source with the store. keys is their number, for the progress bar.
func (u *undoRun) compare(ctx context.Context, keys int) (*plan, error) {
	leases, err := cli.WithinTimeout(ctx, u.Env, func(ctx context.Context) (client.Leases, error) {
		return u.cluster.Leases(ctx)
	})
	if u.CancelSlowWarning(); err != nil {
		return nil, err
	}
	p := &planner{undoRun: u, leases: map[kv.LeaseID]bool{}, annotations: map[string]client.KV{},
		progress: u.StartProgress("compared", keys)}
	defer p.progress.Finish()
	p.comparedAt = kv.Revision(leases.Revision)
	for _, id := range leases.Leases {
		p.leases[id] = true
	}
	for _, span := range u.spans {
		err := u.readAll(ctx, kv.Lasting.Span(span), 0, func(a client.KV) error {
			p.annotations[strings.TrimPrefix(a.Key, kv.Lasting.Key(""))] = a
			return nil
		})
		if err == nil {
			err = p.compareSpan(ctx, span)
		}
		if err != nil {
			return nil, err
		}
	}
	return &p.plan, nil
}

// compareSpan compares a range of keys, page by page. rest is the part that is still to be read from the store. Each
// later page begins with the last key of the page before, which readPage omits. piece is the range that one page
// covers.
func (p *planner) compareSpan(ctx context.Context, rest kv.Span) error {
	for lastCompared := ""; ; {
		live, more, err := p.readPage(ctx, rest, lastCompared)
		if err != nil {
			return err
		}
		piece := rest
		if lastCompared != "" {
			piece.Key = lastCompared + "\x00"
		}
		if more && len(live) == 0 { // the page had room only for the key that was already compared
			rest.Key, lastCompared = piece.Key, ""
			continue
		} else if more {
			lastCompared = live[len(live)-1].Key
			// Starting at lastCompared+"\x00" could exceed the limit on key length.
			piece.End, rest.Key = lastCompared+"\x00", lastCompared
		}
		if p.comparePage(p.keysIn(p.source.State, piece), live); !more {
			return nil
		}
	}
}

// readPage reads the first page of a span, and omits the key named by skipped. If a value in the page is lost, it reads
// the values one by one.
func (p *planner) readPage(ctx context.Context, span kv.Span, skipped string) (live []liveKey, more bool, _ error) {
	read := func(opts ...client.ReadOption) (client.Keys, error) {
		return cli.WithinTimeout(ctx, p.Env, func(ctx context.Context) (client.Keys, error) {
			return p.cluster.Page(ctx, client.From(span.Key, span.End), "", append(opts, client.PageSize(pageKeys))...)
		})
	}
	page, err := read()
	lacksValues := isLost(err)
	if lacksValues {
		page, err = read(client.KeysOnly())
	}
	for _, k := range page.Keys {
		entry := liveKey{KV: k}
		if lacksValues && p.selects(k.Key) && err == nil {
			entry, err = p.readKey(ctx, k)
		}
		if k.Key != skipped {
			live = append(live, entry)
		}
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

func isLost(err error) bool { return cli.KindOf(err) == "value-lost" }

// comparePage compares the source's keys (old) with the store's keys (live). Both lists are sorted, and cover the same
// range.
func (p *planner) comparePage(old []kv.KeyValue, live []liveKey) {
	defer p.progress.Add(len(old))
	live = slices.DeleteFunc(live, func(k liveKey) bool { return k.Mod == 0 || !p.selects(k.Key) })
	for len(old)+len(live) > 0 {
		switch {
		case len(old) == 0 || len(live) > 0 && live[0].Key < old[0].Key:
			p.items = append(p.items, item{key: live[0].Key, state: createdSince, liveMod: kv.Revision(live[0].Mod)})
			live = live[1:]
		case len(live) == 0 || old[0].Key < live[0].Key:
			p.add(&old[0], nil)
			old = old[1:]
		default:
			p.add(&old[0], &live[0])
			old, live = old[1:], live[1:]
		}
	}
}

// add compares a key of the source with the same key in the store, and adds the result to the plan. live is nil if the
// store lacks the key.
func (p *planner) add(old *kv.KeyValue, live *liveKey) {
	if p.unblockedKeys[old.Key] {
		p.unblockedCount++
		return
	}
	it := item{key: old.Key, state: missing, create: old.Create, sourceMod: old.Mod, lease: old.Lease}
	if live != nil {
		it.liveMod, it.annotation = kv.Revision(live.Mod), p.restoredFlags(old, live)
	} else if value := p.source.annotation(old); value != "" {
		it.annotation = &client.RestoredValue{Value: []byte(value)}
	}
	switch {
	case live == nil:
	case live.isLost:
		if p.lost++; live.Lease != nil && *live.Lease != old.Lease { // a write would detach the key from its lease
			it.state = different
		}
	case it.annotation == nil && live.Text() == p.source.value(old.Key) && !p.leaseDiffers(old, live):
		p.equal++
		return
	default:
		it.state = different
	}
	if old.Lease != 0 && !p.leaseExists(old.Lease) {
		it.state = leaseEnded
	}
	p.items = append(p.items, it)
}

// leaseDiffers reports whether a key has a different lease in the store than in the source. That does not count if the
// source's lease has ended, because the key's owner has then written the key again.
func (p *planner) leaseDiffers(old *kv.KeyValue, live *liveKey) bool {
	return *cmp.Or(live.Lease, new(kv.LeaseID)) != old.Lease && (old.Lease == 0 || p.leaseExists(old.Lease))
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
	sourceFlags := p.source.annotation(old)
	if liveFlags.Text() == sourceFlags {
		return nil
	}
	value, differs := consul.CopyFlags(liveFlags.Text(), sourceFlags)
	if restored.Value = []byte(value); !differs {
		return nil
	}
	return restored
}

// leaseExists reports whether a lease of the source still exists in the store. If the source is from another cluster,
// an equal id proves that only if the id is globally unique: kv.FirstUniqueLease or higher.
func (p *planner) leaseExists(id kv.LeaseID) bool {
	isSameCluster := p.source.Cluster == p.clusterID && p.clusterID != paxos.ClusterID{}
	return p.leases[id] && (isSameCluster || id >= kv.FirstUniqueLease)
}
