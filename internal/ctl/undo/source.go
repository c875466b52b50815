package undo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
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
	// Base is the backup from which State was derived, or nil. It may have values that the learners have lost.
	Base   *kv.View
	IsEtcd bool  // the state of a restore comes from etcd, and not from this store
	File   *File // nil unless the source is that of an import
}

// File describes the source of an import. Its State has the keys under the names that they get in the store. The
// revisions of those keys mean nothing, and their leases are those of etcd's snapshot, which the import grants.
type File struct {
	// Leased counts the keys that State lacks, because the file does not say when their leases end.
	Leased int
	// EtcdRevision, unless it is 0, is the revision above which the store's must rise for the names with Prefixes.
	Prefixes     []string
	EtcdRevision kv.Revision
}

// value loads the value of a key that exists. The caller must defer kv.Catch, because a failed load panics.
func (s *Source) value(key string) string {
	k, _ := s.State.Get(key)
	return k.Value
}

// pageKeys is the number of keys that one read asks for.
const pageKeys = 5000

// keyReader calls visit for each key that a span had at some old revision.
type keyReader func(span kv.Span, visit func(kv.KeyValue) error) error

// copyKeys returns a state at a revision that has only the selected keys. spill stores their values outside memory.
func (c *Command) copyKeys(read keyReader, revision kv.Revision, spill kv.Spill) (*kv.View, error) {
	copied := kv.NewImporter()
	copied.Spill = spill
	leases := map[kv.LeaseID]bool{0: true}
	add := func(k kv.KeyValue) error {
		if !leases[k.Lease] { // only the id matters
			if err := copied.Grant(k.Lease, kv.MinTTL, 0); err != nil {
				return err
			}
			leases[k.Lease] = true
		}
		return copied.Put(k)
	}
	for _, span := range c.spans {
		for _, span := range []kv.Span{span, kv.Lasting.Span(span)} {
			if err := read(span, add); err != nil {
				return nil, err
			}
		}
	}
	state, _ := copied.Finish(revision)
	return state, nil
}

// Rewind replaces the state of a backup by the selected keys at an old revision, from the backup's own history. The
// caller must defer kv.Catch.
func (c *Command) Rewind(source *Source, revision kv.Revision, spill kv.Spill) (err error) {
	whole := source.State
	read := func(span kv.Span, visit func(kv.KeyValue) error) error {
		found, fail := whole.Range(kv.Range{Span: span, Revision: revision, KeysOnly: true, NoCount: true})
		if fail != nil {
			return exit.Errorf(exit.NotFound, "nothing was changed; name another backup, or an archive",
				"%s lacks revision %d: it has those from %d to %d", human.Cell(source.Name), revision,
				max(whole.WatchableFrom(span), 1), whole.Revision())
		}
		for _, k := range found.KVs {
			if c.Needs(k.Key) { // the other values were not loaded
				withValue, _ := whole.Range(kv.Range{Span: kv.Span{Key: k.Key}, Revision: revision})
				k = withValue.KVs[0]
			}
			if err := visit(k); err != nil {
				return err
			}
		}
		return nil
	}
	source.Base, source.Time = whole, time.Time{}
	source.State, err = c.copyKeys(read, revision, spill)
	return err
}

// readHistory copies the selected keys of an old revision of the store. It must copy them first, because writing them
// back may cause that revision to be compacted.
func (u *undoRun) readHistory(ctx context.Context, revision kv.Revision, spill kv.Spill) (*Source, error) {
	read := func(span kv.Span, visit func(kv.KeyValue) error) error {
		return u.readAll(ctx, span, revision, func(k client.KV) error {
			entry := kv.KeyValue{Key: k.Key, Value: k.Text(), Create: kv.Revision(k.Create), Mod: kv.Revision(k.Mod),
				Version: uint64(k.Version)}
			if k.Lease != nil {
				entry.Lease = *k.Lease
			}
			return visit(entry)
		})
	}
	state, err := u.copyKeys(read, revision, spill)
	if errors.Is(err, client.ErrCompacted) {
		return nil, exit.Errorf(exit.NotFound, "nothing was changed; name an archive or a backup as the source",
			"the store no longer has revision %d: %s", revision, cli.Sentence(err))
	} else if err != nil {
		return nil, err
	}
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
