package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/etcddb"
	"paxos/internal/disk/scratch"
	"paxos/internal/disk/snapshot"
	"paxos/internal/frontend/etcd"
	"paxos/internal/kv"
	"paxos/paxos"
)

// loadEtcd reads a snapshot of etcd, or a member's database. stream reads the source from its beginning.
func (l *loader) loadEtcd(ctx context.Context, name string, from source, stream io.Reader) (*loadedBackup, error) {
	file, isFile := from.Closer.(*os.File)
	// bbolt maps its database into memory, so it needs a regular, unencrypted file. Copy any other source to a
	// temporary file. from.modified is nil for a file that is not regular, such as a pipe.
	if !isFile || from.modified == nil || from.isEncrypted {
		var err error
		if file, err = scratch.Create(0); err == nil {
			defer func() { _ = file.Close() }()
			_, err = io.Copy(io.MultiWriter(file, l.NewMeter("copied")), stream)
		}
		if err != nil {
			return nil, copyError(name, err)
		}
	}
	slow := time.Tick(cli.SlowAfter)
	read := func(ctx context.Context, file *os.File, progress etcddb.Progress) (*etcddb.Database, error) {
		return etcddb.Read(ctx, file, l.spill, progress)
	}
	if l.keysOnly {
		read = etcddb.ReadKeys
	}
	db, err := read(ctx, file, func(checked, size int64, changes int) {
		select {
		case <-slow:
			l.Inform("%s of %s checked, %s read", human.Bytes(paxos.Number(checked)),
				human.Bytes(paxos.Number(size)), human.Count(changes, "change"))
		default:
		}
	})
	if err != nil {
		return nil, cmp.Or(l.spool.Err(), etcdError(sourceName(name), err))
	}
	// A file in etcd's format can also hold the complete state of a cluster of this store.
	sizes, origin := db.State.Sizes(), "etcd"
	if db.HasFullState {
		origin = "this store"
	}
	l.Inform("%s is from %s at revision %d: %s, %s and %s", sourceName(name), origin,
		db.State.Revision(),
		human.Count(sizes.Keys, "key"), human.Count(sizes.Leases, "lease"),
		human.Count(len(db.State.Users().Names()), "user"))
	for _, note := range db.Notes {
		l.Warn("%s", note)
	}
	return &loadedBackup{name: name, state: db.State, digest: db.Digest, bytes: int64(sizes.StoredBytes), etcd: db}, nil
}

// LoadEtcd reads a snapshot or database of etcd for paxosctl import. The values can be read until release is called.
func LoadEtcd(ctx context.Context, pr *cli.Printer, name string, file *os.File) (_ *kv.View, release func(), _ error) {
	l := newLoader(pr, false)
	b, err := l.loadEtcd(ctx, name, source{Closer: file, modified: new(time.Time)}, nil)
	if err != nil {
		l.close()
		return nil, nil, err
	}
	return b.etcd.State, l.close, nil
}

func copyError(name string, err error) error {
	return exit.Errorf(exit.Failure, "name a file, or "+scratch.Hint,
		"copying %s to a temporary file: %w", sourceName(name), err)
}

// showEtcd prints what a file of etcd holds. It fails if no cluster could be restored from the file.
// It prints no time: the snapshot holds none, and the time of the file may be that of a copy.
func (l *loader) showEtcd(ctx context.Context, name string, from source, stream io.Reader) error {
	b, err := l.loadEtcd(ctx, name, from, stream)
	if err != nil {
		return err
	}
	b.bytes = b.etcd.Bytes
	if err := l.showLoaded(b); err != nil {
		return err
	}
	return incompatibleError(l.Printer, name, b.etcd.Unimportable, "change these in etcd, and take another snapshot")
}

func etcdError(name string, err error) error {
	const hint = "nothing was changed; take another snapshot with etcdctl snapshot save"
	damage, damaged := errors.AsType[*etcddb.DamageError](err)
	switch {
	case errors.Is(err, etcddb.ErrInUse):
		return exit.Errorf(exit.Conflict, "nothing was changed; use etcdctl snapshot save, or stop that member",
			"%s: %w", name, err)
	case errors.Is(err, etcddb.ErrForeign):
		return exit.Errorf(exit.Usage, "name a backup, or a snapshot of etcd", "%s is not a backup: %w", name, err)
	case errors.As(err, new(*paxos.NewerError)):
		return readError(name, 0, &snapshot.UnknownError{Reason: err.Error()})
	case damaged && damage.Cut:
		return exit.Errorf(exit.Failure, hint, "%s is cut off: %s, before etcd's database does", name, damage.Reason)
	case damaged:
		return exit.Errorf(exit.Failure, hint, "%s is damaged: %s", name, damage.Reason)
	}
	return err
}

// checkEtcdImport returns an error if the nodes cannot take the etcd snapshot. It prints each part that does not fit (a
// misfit): a key or a state that exceeds the nodes' limits, or a user, role or alarm that cannot be imported.
func (r *restoreCmd) checkEtcdImport(nodes []diagnose.NodeStatus) error {
	var limits []client.Limits
	for _, n := range nodes {
		if n.Health != nil && n.Health.Limits != nil {
			limits = append(limits, *n.Health.Limits)
		}
	}
	if open := diagnose.OpenNodes(nodes); open != "" {
		return exit.Errorf(exit.Conflict, "nothing was changed", "%s", open)
	}
	db, state := r.backup.etcd, r.backup.state.(*kv.View)
	return incompatibleError(&r.Printer, r.backup.name,
		slices.Concat(listOversized(state, lowestLimits(limits)), db.Unimportable),
		"nothing was changed; start the nodes with higher limits, or change these in etcd and take another snapshot")
}

// incompatibleError prints the parts of a file that cannot be imported, and returns an error. It returns nil if there
// are none.
func incompatibleError(pr *cli.Printer, name string, list []string, hint string) error {
	if len(list) == 0 {
		return nil
	}
	for _, misfit := range list {
		pr.Warn("%s", misfit)
	}
	return exit.Errorf(exit.Conflict, hint, "%s of %s %s not fit; the first is %s", human.Count(len(list), "part"),
		sourceName(name), human.Plural(len(list), "does", "do"), list[0])
}

// lowestLimits returns the lowest of each limit. 0 stands for none.
func lowestLimits(list []client.Limits) (all client.Limits) {
	lower := func(a, b paxos.Number) paxos.Number {
		if a == 0 || b == 0 {
			return max(a, b)
		}
		return min(a, b)
	}
	for _, l := range list {
		all = client.Limits{KeyBytes: lower(all.KeyBytes, l.KeyBytes), ValueBytes: lower(all.ValueBytes, l.ValueBytes),
			StateBytes: lower(all.StateBytes, l.StateBytes)}
	}
	return all
}

// listOversized returns a sentence for the state and for each key that exceeds a limit.
func listOversized(state *kv.View, limits client.Limits) (list []string) {
	if size := paxos.Number(state.Sizes().ChargedBytes); limits.StateBytes > 0 && size > limits.StateBytes {
		list = append(list, fmt.Sprintf("the state: it needs %d bytes, and --state-limit-bytes allows %d", size,
			limits.StateBytes))
		if !state.OnDisk() {
			list[0] += "; with restore --values disk, values do not count"
		}
	}
	for c := range state.Changes() { // the state has no history
		h := c.Head()
		if !kv.Prefix("").Shows(h.Key) {
			continue // the store's own keys have other limits
		}
		k := kv.KeyValue{Key: h.Key, Lease: h.Lease}
		if 2*int(h.Size) > etcd.MaxValueBytes(k, int(limits.ValueBytes)) {
			k.Value = c.Value() // smaller values surely fit, so they are not read
		}
		if name := kv.FlatName(k.Key); len(k.Key) > int(limits.KeyBytes) {
			list = append(list, fmt.Sprintf("key %.100q: it has %d bytes, and --max-key-bytes allows %d", name,
				len(k.Key), limits.KeyBytes))
		} else if limit := etcd.MaxValueBytes(k, int(limits.ValueBytes)); len(k.Value) > limit {
			list = append(list, fmt.Sprintf("key %.100q: its value has %d bytes, and etcd's API allows %d "+
				"with this --max-value-bytes", name, len(k.Value), limit))
		}
	}
	return list
}
