package transfer

import (
	"context"
	"errors"
	"iter"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
	"paxos/internal/disk/etcddb"
	"paxos/internal/kv"
	"paxos/paxos"
)

// EtcdLoader reads etcd's snapshot. The values can be read until cleanup is called.
type EtcdLoader func(ctx context.Context, pr *cli.Printer, name string, file *os.File) (_ *kv.View, cleanup func(),
	_ error)

func isEtcdSnapshot(file *os.File) bool {
	head := make([]byte, etcddb.HeadBytes)
	n, _ := file.ReadAt(head, 0) // keyfile.Reader reports a read error later
	return etcddb.IsDatabase(head[:n])
}

// snapshotEntries yields the keys of etcd's snapshot, under the names that etcd's API uses. It loads one value at a
// time.
func (f *importCmd) snapshotEntries(p *importPlan) iter.Seq2[keyfile.Entry, error] {
	p.format, p.origin.revision = keyfile.Etcd, uint64(f.snapshot.Revision())
	return func(yield func(keyfile.Entry, error) bool) {
		all, _ := f.snapshot.Range(kv.Range{Span: kv.Prefix(""), KeysOnly: true}) // only old revisions can fail
		for _, k := range all.KVs {
			if !kv.Prefix("").Shows(k.Key) {
				continue
			}
			e := keyfile.Entry{Key: kv.FlatName(k.Key), IsName: true, Leased: k.Lease != 0, Lease: k.Lease}
			if strings.HasPrefix(e.Key, f.prefix) {
				k, _ = f.snapshot.Get(k.Key)
			}
			if e.Value = k.Value; !yield(e, nil) {
				return
			}
		}
	}
}

// etcdOrigin records the revision and the key ranges of the etcd that a file came from. Programs that watched that etcd
// remember its revisions, so the import must raise the revision for those ranges.
type etcdOrigin struct {
	revision uint64   // 0 if the file has no revisions
	prefixes []string // the first path segments of the imported names, such as /registry/
}

// maxOriginPrefixLen keeps the prefixes of one import well below the store's limit on their size.
const maxOriginPrefixLen = 32

// add records the first path segment of an imported name. The whole segment counts, because a program may also watch
// deleted keys in it. If there are too many prefixes, add shortens them.
func (o *etcdOrigin) add(name string) {
	if slices.ContainsFunc(o.prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
		return
	}
	if slash := strings.IndexByte(name[min(1, len(name)):], '/'); slash >= 0 {
		name = name[:slash+2]
	}
	o.prefixes = append(o.prefixes, name[:min(len(name), maxOriginPrefixLen)])
	for length := maxOriginPrefixLen - 1; len(o.prefixes) > kv.MaxSkipSpans; length-- {
		for i, prefix := range o.prefixes {
			o.prefixes[i] = prefix[:min(len(prefix), length)]
		}
		slices.Sort(o.prefixes)
		o.prefixes = slices.Compact(o.prefixes)
	}
}

// revisionMargin covers the revisions that etcd issues after the file was written, as its leases end.
const revisionMargin = 1_000_000

// raiseRevision raises the store's revision above etcd's, so that the revisions of imported keys do not decrease. This
// also ends the watches of those keys.
func (w *importWriter) raiseRevision(ctx context.Context) error {
	o := w.plan.origin
	if o.revision == 0 || len(o.prefixes) == 0 || w.noRaise {
		return nil
	}
	if w.toPrefixGiven && w.toPrefix != "" {
		o.prefixes = []string{w.toPrefix}
	} else if !w.toPrefixGiven && w.prefix != "" {
		o.prefixes = []string{w.prefix}
	}
	request := client.RevisionRaise{Above: paxos.Number(o.revision + revisionMargin)}
	for _, prefix := range o.prefixes {
		request.Prefixes = append(request.Prefixes, []byte(prefix))
	}
	// A resumed run raises the revision again, which does no harm.
	result, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
		return w.cluster.RaiseRevision(ctx, request)
	})
	switch {
	case cli.KindOf(err) == kv.FailDenied:
		return exit.Errorf(exit.Denied,
			"nothing was written; import the file as root; if no program remembers etcd's revisions, add --no-raise",
			"only root may raise the revision above etcd's, which is %d", o.revision)
	case err == nil && w.Format != "json":
		w.Warn("the store's revision is now %d, above etcd's %d; watches of %q must read again", result.Revision,
			o.revision, o.prefixes)
	}
	return err
}

// grantLeases grants the leases of a batch of entries just before the batch is written, and puts the leases' ids into
// the entries. A resumed run does not bring back a lease that has ended.
func (w *importWriter) grantLeases(ctx context.Context, entries []keyfile.Entry) (err error) {
	for i := range entries {
		old := entries[i].Lease
		if old != 0 && w.leaseIDs[old] == 0 {
			w.leaseIDs[old], err = cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (kv.LeaseID, error) {
				return w.grant(ctx, old)
			})
		}
		if entries[i].Lease = w.leaseIDs[old]; err != nil {
			return err
		}
	}
	return nil
}

// grant grants a lease under its id in etcd, so that its holder can renew it. It uses a new id only if the id may
// belong to another lease here.
func (w *importWriter) grant(ctx context.Context, id kv.LeaseID) (kv.LeaseID, error) {
	lease, _ := w.snapshot.Lease(id)
	ttl, name := time.Duration(lease.TTL)*time.Millisecond, w.runID+"-"+id.String()
	switch err := w.cluster.GrantAs(ctx, id, ttl, client.Key(name)); {
	case cli.KindOf(err) != kv.FailLeaseExists:
		return id, err
	case id >= kv.FirstUniqueLease: // the id is globally unique, so an earlier import granted it
		return id, nil
	}
	other, err := w.cluster.Grant(ctx, ttl, client.Key(name+"-other"))
	if err == nil {
		w.Warn("lease %v exists here, so its keys get the lease %v", id, other.ID)
	}
	return other.ID, err
}

// probeLargeValue tests whether the cluster accepts a value that is too large for REST, but that etcd's API can store.
// The write's condition never holds, so nothing changes.
func (w *importWriter) probeLargeValue(ctx context.Context, key, value string) error {
	impossibleRevision := paxos.Number(math.MaxUint64)
	_, err := w.sendRestoreCommand(ctx, client.RestoreCommand{Restore: client.RestoreOp{Key: []byte(key),
		RestoredValue: client.RestoredValue{Value: []byte(value), Mod: &impossibleRevision}}})
	if errors.Is(err, client.ErrConflict) {
		return nil
	}
	return err
}

// putLarge writes a value that is too large for a transaction of REST.
func (w *importWriter) putLarge(ctx context.Context, name string, e *keyfile.Entry) (revision uint64, _ error) {
	value := client.RestoredValue{Value: []byte(e.Value), Lease: e.Lease}
	return w.sendRestoreCommand(ctx, client.RestoreCommand{IdempotencyKey: name + "-large",
		Restore: client.RestoreOp{Key: []byte(e.Key), RestoredValue: value}})
}

// sendRestoreCommand submits one put by the route of paxosctl restore, which allows larger values than a transaction.
func (w *importWriter) sendRestoreCommand(ctx context.Context,
	command client.RestoreCommand) (revision uint64, _ error) {
	return cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (uint64, error) {
		results, err := w.cluster.PutBack(ctx, []client.RestoreCommand{command})
		if err != nil {
			return 0, err
		}
		return results[0].Revision, results[0].Err
	})
}
