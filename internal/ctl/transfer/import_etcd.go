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

// EtcdLoader reads etcd's snapshot. The values can be read until leave is called.
type EtcdLoader func(ctx context.Context, pr *cli.Printer, name string, file *os.File) (_ *kv.View, leave func(),
	_ error)

func isEtcdSnapshot(file *os.File) bool {
	head := make([]byte, etcddb.HeadBytes)
	n, _ := file.ReadAt(head, 0) // the reader of keys reports a failure
	return etcddb.IsDatabase(head[:n])
}

// ofSnapshot is a keySource. It loads one value at a time.
func (f *importCmd) ofSnapshot(p *importPlan) iter.Seq2[keyfile.Entry, error] {
	p.format, p.origin.revision = keyfile.Etcd, uint64(f.snapshot.Revision())
	return func(yield func(keyfile.Entry, error) bool) {
		all, _ := f.snapshot.Range(kv.Range{Span: kv.Prefix(""), KeysOnly: true}) // the present is never compacted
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

// origin describes the etcd that a file is from, as its watchers know it.
type origin struct {
	revision uint64   // 0 if the file does not say
	prefixes []string // the first parts of the imported names, such as /registry/
}

// longestOriginPrefix keeps the prefixes of one import well within the room that the store has for them.
const longestOriginPrefix = 32

// add notes an imported name. A watcher may wait for deleted keys beside it, so its whole first part counts. If there
// are too many prefixes, add shortens them.
func (o *origin) add(name string) {
	if slices.ContainsFunc(o.prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
		return
	}
	if slash := strings.IndexByte(name[min(1, len(name)):], '/'); slash >= 0 {
		name = name[:slash+2]
	}
	o.prefixes = append(o.prefixes, name[:min(len(name), longestOriginPrefix)])
	for length := longestOriginPrefix - 1; len(o.prefixes) > kv.MaxSkipSpans; length-- {
		for i, prefix := range o.prefixes {
			o.prefixes[i] = prefix[:min(len(prefix), length)]
		}
		slices.Sort(o.prefixes)
		o.prefixes = slices.Compact(o.prefixes)
	}
}

// revisionMargin covers the revisions that etcd issues after the file was written, as its leases end.
const revisionMargin = 1_000_000

// raiseRevision keeps the revisions of imported keys from going back, and ends the watches of them.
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
	ask := client.RevisionRaise{Above: paxos.Number(o.revision + revisionMargin)}
	for _, prefix := range o.prefixes {
		ask.Prefixes = append(ask.Prefixes, []byte(prefix))
	}
	// A resumed run raises the revision again, which does no harm.
	done, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
		return w.to.RaiseRevision(ctx, ask)
	})
	const otherwise = "; if no program remembers etcd's revisions, add --no-raise"
	switch kind := cli.KindOf(err); {
	case kind == kv.FailDenied:
		return exit.Errorf(exit.Denied, "nothing was written; import the file as root"+otherwise,
			"only root may raise the revision above etcd's, which is %d", o.revision)
	case kind == kv.FailVersion, kind == "not-found":
		return exit.Errorf(exit.Conflict, "nothing was written; upgrade all nodes, and run paxosctl version --raise"+
			otherwise, "the cluster's version is too low to raise the revision above etcd's, which is %d", o.revision)
	case err == nil && w.Format != "json":
		w.Tell("the store's revision is now %d, above etcd's %d; watches of %q must read again", done.Revision,
			o.revision, o.prefixes)
	}
	return err
}

// grantLeases grants the leases of a block just before it is written, and puts their ids into the entries. A resumed
// run does not bring back a lease that has ended.
func (w *importWriter) grantLeases(ctx context.Context, entries []keyfile.Entry) (err error) {
	for i := range entries {
		old := entries[i].Lease
		if old != 0 && w.granted[old] == 0 {
			w.granted[old], err = cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (kv.LeaseID, error) {
				return w.grant(ctx, old)
			})
		}
		if entries[i].Lease = w.granted[old]; err != nil {
			return err
		}
	}
	return nil
}

// grant keeps a lease's id, so that its holder can renew it. It takes a new id only if another lease may have that one.
func (w *importWriter) grant(ctx context.Context, id kv.LeaseID) (kv.LeaseID, error) {
	lease, _ := w.snapshot.Lease(id)
	ttl, name := time.Duration(lease.TTL)*time.Millisecond, w.name+"-"+id.String()
	switch err := w.to.GrantAs(ctx, id, ttl, client.Key(name)); {
	case cli.KindOf(err) != kv.FailLeaseExists:
		return id, err
	case id >= kv.FirstUniqueLease: // an earlier import has granted it
		return id, nil
	}
	other, err := w.to.Grant(ctx, ttl, client.Key(name+"-other"))
	if err == nil {
		w.Tell("lease %v exists here, so its keys get the lease %v", id, other.ID)
	}
	return other.ID, err
}

// tryLarge tests whether the cluster takes a value that only etcd's API can have stored. If not, it returns tooLarge.
func (w *importWriter) tryLarge(ctx context.Context, key, value string, tooLarge error) error {
	never := paxos.Number(math.MaxUint64)
	_, err := w.putBack(ctx, client.RestoreCommand{Restore: client.RestoreOp{Key: []byte(key),
		RestoredValue: client.RestoredValue{Value: []byte(value), Mod: &never}}})
	switch {
	case errors.Is(err, client.ErrConflict):
		return nil
	case errors.Is(err, client.ErrBadRequest) && !isTooLarge(err): // the last release does not know the command
		return tooLarge
	}
	return err
}

// putLarge writes a value that is too large for a transaction of REST.
func (w *importWriter) putLarge(ctx context.Context, name string, e *keyfile.Entry) (revision uint64, _ error) {
	value := client.RestoredValue{Value: []byte(e.Value), Lease: e.Lease}
	return w.putBack(ctx, client.RestoreCommand{IdempotencyKey: name + "-large",
		Restore: client.RestoreOp{Key: []byte(e.Key), RestoredValue: value}})
}

func (w *importWriter) putBack(ctx context.Context, command client.RestoreCommand) (revision uint64, _ error) {
	return cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (uint64, error) {
		results, err := w.to.PutBack(ctx, []client.RestoreCommand{command})
		if err != nil {
			return 0, err
		}
		return results[0].Revision, results[0].Err
	})
}
