package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"

	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/packs"
	"paxos/internal/disk/salvage"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

// loader reads states from files, buckets, standard input and learners' directories, which are called sources. It keeps
// the keys of a state in memory, and large amounts of values in a temporary file (spool). The values can be read until
// close.
//
// A place is a directory or a bucket that holds separate backups, an archive (a continuous backup), or both.
type loader struct {
	*cli.Printer
	s3         backups.S3
	keysOnly   bool                  // the values in a file of etcd are checked, but not kept
	needsValue func(key string) bool // if not nil, selects the keys whose values are kept
	// hasRunningSources means that the command takes the state of running nodes too.
	hasRunningSources bool
	// runningCluster, if not nil, returns the id of the running cluster, or zero if that is unknown.
	runningCluster func(context.Context) paxos.ClusterID
	// These are the flags of the same names.
	allowOlder, skipLost bool
	fromCluster          string
	until                momentFlag
	revision             uint64
	identities           identitiesFlag

	places  map[string]*openPlace // by the names of the sources
	salvage salvage.Files
	spool   cli.Spool
	files   []io.Closer
}

func newLoader(pr *cli.Printer, keysOnly bool) *loader {
	return &loader{Printer: pr, keysOnly: keysOnly, spool: cli.Spool{Printer: pr}}
}

func (l *loader) close() {
	for _, a := range l.places {
		a.close()
	}
	l.spool.Close()
	l.salvage.Close()
	for _, f := range l.files {
		_ = f.Close() // it was only read
	}
}

// spill is a kv.Spill, which is called for each value as a state is read. It drops the values that are not needed, and
// passes the others to the spool.
func (l *loader) spill(c *kv.Change) (*kv.Location, error) {
	if l.needsValue != nil && !l.needsValue(c.Head().Key) {
		return packs.Drop(c)
	}
	return l.spool.Spill(c)
}

// loadBackup returns the state that the sources in args yield: a single backup as it is, or the newest state that can
// be built from several sources.
func (l *loader) loadBackup(ctx context.Context, args []string) (*loadedBackup, error) {
	args = distinctSources(args)
	if err := l.findPlaces(ctx, args); err != nil {
		return nil, err
	} else if l.isOneBackup(args) {
		return l.loadNamed(ctx, args[0])
	} else if a, err := l.placeWithoutArchive(ctx, args); err != nil {
		return nil, err
	} else if a != nil {
		return l.loadNewestBackup(ctx, a)
	}
	return l.loadSources(ctx, args)
}

// placeWithoutArchive returns the only source if it is a place that has separate backups and no archive, and if these
// backups must be read as a stream (see needsLoading). Otherwise it returns nil.
func (l *loader) placeWithoutArchive(ctx context.Context, args []string) (*openPlace, error) {
	a := l.places[args[0]]
	if a == nil || len(args) > 1 {
		return nil, nil
	}
	if err := l.selectCluster(ctx, a); err != nil || len(a.catalog) > 0 || !a.needsLoading() {
		return nil, err
	}
	return a, nil
}

// loadNamed loads one backup: a file, an object in a bucket, or standard input.
func (l *loader) loadNamed(ctx context.Context, name string) (*loadedBackup, error) {
	from, err := l.openSource(ctx, name)
	if err != nil {
		return nil, err
	}
	l.files = append(l.files, from)
	b, err := l.loadOpened(ctx, name, from)
	if err == nil && from.modified != nil && b.etcd == nil { // the time of a snapshot of etcd is unknown
		b.time = *from.modified
	}
	return b, err
}

// loadOpened loads an opened backup. Its first bytes tell whether it is a snapshot of etcd, the state of a program's
// own state machine, or a state of the store.
func (l *loader) loadOpened(ctx context.Context, name string, from source) (*loadedBackup, error) {
	stream, isEtcd, err := from.peek(name)
	if err != nil {
		return nil, err
	}
	if isEtcd {
		return l.loadEtcd(ctx, name, from, stream)
	}
	if holdsCustomState(stream) {
		return l.loadCustomState(ctx, name, from, stream)
	}
	if l.needsValue == nil {
		if err := l.spool.CheckRoom(from.size); err != nil {
			return nil, err
		}
	}
	return l.loadStream(ctx, name, stream)
}

func (l *loader) loadStream(ctx context.Context, name string, stream io.Reader) (*loadedBackup, error) {
	return l.decodeStream(ctx, name, stream, func(r io.Reader) (paxos.State, error) { return readState(r, l.spill) })
}

// decodeStream reads and verifies a backup, and shows progress.
func (l *loader) decodeStream(ctx context.Context, name string, stream io.Reader,
	decode func(io.Reader) (paxos.State, error)) (*loadedBackup, error) {
	meter := l.NewMeter("checked")
	from := &snapshot.Stoppable{Reader: io.TeeReader(contextReader{ctx, stream}, meter)}
	h, state, digest, err := snapshot.Load(from, name, func(r io.Reader) (paxos.State, error) {
		defer func() { from.Stop(l.spool.Err()) }()
		state, err := decode(r)
		if errors.Is(err, errPartial) {
			from.Stop(err)
		}
		return state, err
	})
	if err != nil {
		return nil, cmp.Or(from.Err(), readError(name, meter.Bytes, err))
	}
	return &loadedBackup{name: name, header: h, state: state, digest: digest, bytes: meter.Bytes}, nil
}

// contextReader lets an interrupt end the reading of a large file.
type contextReader struct {
	ctx  context.Context
	from io.Reader
}

func (r contextReader) Read(b []byte) (int, error) {
	if err := context.Cause(r.ctx); err != nil {
		return 0, err
	}
	return r.from.Read(b)
}

// applyValuesFlag applies --values, which says whether values are kept on disk. All learners must begin with the same
// state, so they cannot each decide this. The decision becomes part of the digest, and thus of the cluster's id, so a
// restore cannot be resumed with a different decision.
func (b *loadedBackup) applyValuesFlag(pr *cli.Printer, values string) {
	view, ok := b.state.(*kv.View)
	switch {
	case !ok || view.OnDisk() || values == "memory" || values == "auto" && !isLarge(view):
	case values == "auto" && view.Version() < paxos.PacksVersion:
		pr.Inform("each learner needs %s of memory for this backup of an earlier release, unless you add "+
			"--values disk", human.Bytes(paxos.Number(view.Sizes().StateBytes)))
	default:
		b.versionRaised = view.Version() < paxos.PacksVersion
		b.state, b.digest = view.ForDisk(), sha256.Sum256(append(b.digest[:], "disk"...))
	}
}

// isLarge reports whether learners with --values auto would move the values to disk, whatever their memory is. The
// thresholds are those of kv.View.ShouldMoveValues.
func isLarge(view *kv.View) bool {
	const minBytes, minAverage = 256 << 20, 128
	var bytes, changes int64
	for c := range view.Changes() {
		bytes, changes = bytes+int64(c.Head().Size), changes+1
	}
	return bytes >= max(minBytes, minAverage*changes)
}
