package replica

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/disk/snapshot"
	"paxos/internal/node/httpio"
	"paxos/internal/rsm/custom"
	"paxos/internal/security/access"
	"paxos/learner"
	"paxos/paxos"
)

// Init creates the cluster, as paxosctl init does, and waits until it serves. Call it once, at any replica, when all
// Members run. Calling it again on the same disk does no harm. Never call it at each start: if all disks were
// lost, it would hide the loss behind an empty cluster. A cluster of one needs no Init.
func (r *Replica) Init(ctx context.Context) error {
	acceptor, err := r.initialAcceptor(ctx)
	if err == nil {
		err = acceptor.server.Init(ctx)
	}
	if isConflict(err) {
		return errors.New("replica: init: this replica's disk is empty, but another has the state of a cluster; " +
			"open it without Init, and it joins that cluster")
	} else if err != nil {
		return fmt.Errorf("replica: init: %w", withAccessAdvice(err))
	}
	return r.awaitService(ctx)
}

// withAccessAdvice rewords the refusal to create a partly open cluster in terms of Config, and returns other errors
// unchanged.
func withAccessAdvice(err error) error {
	if p, ok := errors.AsType[*httpio.ProblemDetails](err); ok && p.Kind() == "open-cluster" {
		return fmt.Errorf("%s; %s", p.Detail, access.Advice(true))
	}
	return err
}

// InitFrom is Init for a cluster that begins with existing data, in the form that the machine's Restore reads. That may
// be a database's file, or the snapshot of a Raft library. The data counts as the first command.
//
// All Members must run on new directories, with empty machines. A cluster of one needs its own address in
// [Config.Join], or it has created itself already. Keep the data, and propose nothing, until InitFrom has returned nil:
// enough replicas then have it. After an error, repeat the call at the same replica, with the same data.
func (r *Replica) InitFrom(ctx context.Context, data io.ReadSeeker) error {
	hash, file := sha256.New(), contextFile{ctx, data}
	_, err := file.WriteTo(hash)
	if err == nil {
		err = r.createClusterFrom(ctx, custom.Imported(file), paxos.Digest(hash.Sum(nil)))
	}
	if err != nil {
		return fmt.Errorf("replica: init: %w", err)
	}
	return nil
}

// Restore is InitFrom for a file that [Replica.Backup] or paxosctl backup wrote. It does what paxosctl restore does, so
// the new cluster also remembers the idempotency keys.
func (r *Replica) Restore(ctx context.Context, backup io.ReadSeeker) error {
	file := contextFile{ctx, backup}
	// Skim checks the backup without keeping its data in memory. The data is read again when it is installed.
	state, digest, err := file.load(func(r io.Reader) (paxos.State, error) { return custom.Skim(r) })
	if err == nil {
		skimmed := state.(*custom.State)
		skimmed.SetSource(func(read func(io.Reader) error) error {
			_, _, err := file.load(func(r io.Reader) (paxos.State, error) { return skimmed, read(r) })
			return err
		})
		err = r.createClusterFrom(ctx, skimmed, digest)
	}
	if err != nil {
		return fmt.Errorf("replica: restore: %w", err)
	}
	return nil
}

// contextFile reads a user's file, and fails once ctx has ended.
type contextFile struct {
	ctx  context.Context
	file io.ReadSeeker
}

func (f contextFile) Read(b []byte) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	return f.file.Read(b)
}

// WriteTo writes the whole file.
func (f contextFile) WriteTo(w io.Writer) (int64, error) {
	if _, err := f.file.Seek(0, io.SeekStart); err != nil {
		return 0, err
	}
	return io.Copy(w, struct{ io.Reader }{f})
}

// load reads the whole file as a backup.
func (f contextFile) load(decode func(io.Reader) (paxos.State, error)) (paxos.State, paxos.Digest, error) {
	if _, err := f.file.Seek(0, io.SeekStart); err != nil {
		return nil, paxos.Digest{}, err
	}
	_, state, digest, err := snapshot.Load(struct{ io.Reader }{f}, "the backup", decode)
	return state, digest, err
}

var errNotNew = errors.New("a replica already has the state of a cluster, which may be newer; to go on with that " +
	"cluster, leave out this call; to begin another, keep the present directories, and open all replicas on new ones")

// createClusterFrom creates a cluster from a state. Only this replica installs the state, and the others fetch it as
// they would after losing a disk.
func (r *Replica) createClusterFrom(ctx context.Context, state *custom.State, digest paxos.Digest) error {
	if r.host.IsAlone() {
		return errors.New("a cluster of one has created itself already, at Open; open the replica on a new " +
			"directory, with its own address in Config.Join")
	} else if !r.beginCall() {
		return ErrClosed
	}
	defer r.endCall()
	ctx, stop := r.whileServing(ctx)
	defer stop()
	acceptor, err := r.initialAcceptor(ctx)
	if err != nil {
		return err
	}
	id, isInstalled, err := r.restoredID(ctx, acceptor, digest)
	if err != nil {
		return err
	}
	seeds, initial := acceptor.Settings.Seeds(), state.Successor(id.RestoredAt())
	if !isInstalled {
		err = r.install(ctx, snapshot.Header{Cluster: id, Config: seeds.Stamp(), Slot: initial.Applied() - 1}, initial)
	}
	if err == nil {
		err = acceptor.server.Form(ctx,
			paxos.Begin{NewCluster: id, NewConfig: seeds, First: initial.Applied(), Time: initial.Time()})
	}
	if err == nil {
		err = r.awaitService(ctx)
	}
	if err == nil {
		r.raiseVersion(ctx)
		err = r.awaitCopies(ctx)
	}
	return cmp.Or(r.Err(), err)
}

// raiseVersion raises a cluster that begins with a backup to the newest cluster version that its replicas support. If a
// replica has just failed, the cluster still serves, and is raised later, as after an upgrade.
func (r *Replica) raiseVersion(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, r.settings.RequestTimeout)
	defer cancel()
	for n := r.learner.Load(); n != nil; {
		v, err := n.role.RaiseVersion(ctx)
		if err != nil || len(v.Missing) == 0 || !sleep.For(ctx, copiesPollInterval) { // a stream may still be opening
			return
		}
	}
}

// restoreMethod goes into the id of a restored cluster. It must equal the value that paxosctl restore uses (see
// paxos.RestoredID).
const restoreMethod = "short"

// restoredID returns the id for a new cluster that begins with the data that has this digest. If an earlier call with
// the same data has already given the learner's disk an id, it returns that id, and isInstalled reports whether the
// state is on that disk. It returns errNotNew if a replica belongs to another cluster.
func (r *Replica) restoredID(ctx context.Context, acceptor *service, digest paxos.Digest) (id paxos.ClusterID,
	isInstalled bool, _ error) {
	n, err := r.await(ctx, &r.learner)
	if err != nil {
		return id, false, err
	}
	if id = n.role.LearnerDisk.Cluster(); id == paxos.RestoredID(id.RestoredAt(), digest, restoreMethod) {
		return id, n.role.LearnerDisk.Keeper.Stats().Last > 0, nil
	}
	if id.IsZero() {
		err = withAccessAdvice(acceptor.server.AwaitBlank(ctx))
	}
	if !id.IsZero() || isConflict(err) || acceptor.Loop.Configuration() != nil {
		err = errNotNew
	}
	return paxos.RestoredID(uint64(time.Now().UnixMicro()), digest, restoreMethod), false, err
}

// install streams the first state of the new cluster to this replica's learner.
func (r *Replica) install(ctx context.Context, header snapshot.Header, state *custom.State) error {
	n, err := r.await(ctx, &r.learner)
	if err != nil {
		return err
	}
	body, w := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		_, err := snapshot.Write(w, header, state)
		w.CloseWithError(err)
	}()
	_, err = n.server.Install(ctx, body)
	_ = body.CloseWithError(io.ErrClosedPipe)
	<-written
	return cmp.Or(contextError(ctx), err)
}

const copiesPollInterval = 100 * time.Millisecond

// awaitCopies waits until the state is on as many disks as a change of members would wait for.
func (r *Replica) awaitCopies(ctx context.Context) error {
	for {
		n, err := r.await(ctx, &r.learner)
		if err != nil {
			return err
		}
		c := n.Configuration()
		healths := n.server.Healths(ctx, paxos.LearnerRole, c.Learners)
		if len(slices.DeleteFunc(healths, lacksState)) >= min(c.Copies(), len(c.Learners)) {
			return nil
		} else if !sleep.For(ctx, copiesPollInterval) {
			return fmt.Errorf("too few replicas have the state yet: %w", contextError(ctx))
		}
	}
}

// lacksState reports whether a learner is silent or unhealthy, or has no snapshot yet.
func lacksState(h *api.Health) bool {
	if h == nil || h.Status != "ok" {
		return true
	}
	var status learner.Status
	text, err := json.Marshal(h.State)
	return err != nil || json.Unmarshal(text, &status) != nil || status.Snapshot == 0
}

// initialAcceptor returns the acceptor of a replica that may create a cluster.
func (r *Replica) initialAcceptor(ctx context.Context) (*service, error) {
	if r.isReader || !r.settings.Seeds().IsAcceptor(paxos.NodeOf(r.name, paxos.AcceptorRole)) {
		return nil, errors.New("only a replica in Config.Members can create a cluster; AddMember admits any other")
	}
	return r.await(ctx, &r.acceptor)
}

func isConflict(err error) bool {
	problem, ok := errors.AsType[*httpio.ProblemDetails](err)
	return ok && problem.Status == http.StatusConflict
}

// awaitService waits until a new cluster serves.
func (r *Replica) awaitService(ctx context.Context) (err error) {
	for err = r.Check(ctx); err != nil && r.Err() == nil && r.pause(ctx) == nil; {
		err = r.Check(ctx)
	}
	return err
}
