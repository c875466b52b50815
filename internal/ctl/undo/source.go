package undo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/paxos"
)

// Source holds the old state from which keys are restored.
type Source struct {
	Name    string
	Cluster paxos.ClusterID // zero if it is not known
	Time    time.Time       // when the state was current; zero if it is not known
	State   *kv.View
	// Base is the backup from which State was replayed, or nil. It may have values that the learners have lost.
	Base   *kv.View
	IsEtcd bool // the state comes from etcd, and not from this store
}

// value loads the value of a key that exists. The caller must defer kv.Catch, because a failed load panics.
func (s *Source) value(key string) string {
	k, _ := s.State.Get(key)
	return k.Value
}

// annotation returns the value of the annotation that holds a key's Consul flags (kv.Lasting), or "". An annotation
// that is older than the key belongs to a deleted key of that name.
func (s *Source) annotation(k *kv.KeyValue) string {
	if a, has := s.State.Get(kv.Lasting.Key(k.Key)); has && a.Mod >= k.Create {
		return a.Value
	}
	return ""
}

// pageKeys is the number of keys that one read asks for.
const pageKeys = 5000

// readHistory copies the selected keys of an old revision. It must copy them first, because writing them back may cause
// that revision to be compacted. spill stores the copied values outside memory.
func (u *undoRun) readHistory(ctx context.Context, revision kv.Revision, spill kv.Spill) (*Source, error) {
	copied := kv.NewImporter()
	copied.Spill = spill
	leases := map[kv.LeaseID]bool{0: true}
	add := func(k client.KV) error {
		entry := kv.KeyValue{Key: k.Key, Value: k.Text(), Create: kv.Revision(k.Create), Mod: kv.Revision(k.Mod),
			Version: uint64(k.Version)}
		if k.Lease != nil {
			entry.Lease = *k.Lease
		}
		if !leases[entry.Lease] { // only the id matters
			if err := copied.Grant(entry.Lease, kv.MinTTL, 0); err != nil {
				return err
			}
			leases[entry.Lease] = true
		}
		return copied.Put(entry)
	}
	for _, span := range u.spans {
		for _, span := range []kv.Span{span, kv.Lasting.Span(span)} {
			if err := u.readAll(ctx, span, revision, add); errors.Is(err, client.ErrCompacted) {
				return nil, exit.Errorf(exit.NotFound, "nothing was changed; name an archive or a backup as the source",
					"the store no longer has revision %d: %s", revision, cli.Sentence(err))
			} else if err != nil {
				return nil, err
			}
		}
	}
	state, _ := copied.Finish(revision)
	return &Source{Name: fmt.Sprintf("revision %d of the store", revision), Cluster: u.clusterID, State: state}, nil
}

// readAll calls visit for each key of a span at a revision. Revision 0 means the current revision.
func (u *undoRun) readAll(ctx context.Context, span kv.Span, revision kv.Revision, visit func(client.KV) error) error {
	meter := u.NewMeter("of old values read")
	for next := ""; ; {
		page, err := cli.WithinTimeout(ctx, u.Env, func(ctx context.Context) (client.Keys, error) {
			return u.cluster.Page(ctx, client.From(span.Key, span.End), next, client.AtRevision(uint64(revision)),
				client.PageSize(pageKeys))
		})
		for i := 0; i < len(page.Keys) && err == nil; i++ {
			meter.Add(len(page.Keys[i].Text()))
			err = visit(page.Keys[i])
		}
		if next = page.Page; next == "" || err != nil {
			return err
		}
	}
}
