package routes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/random"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/node/httpio"
	"paxos/paxos"
)

const installHint = "nothing was changed; paxosctl restore builds a new cluster from a backup and empty nodes"

// putSnapshot answers PUT /snapshot. The body is a state in the form of a backup. A learner accepts it if it has no
// state yet, and does not belong to another cluster. It answers when the state is on its disk.
//
// A request waits for the previous request, even if that request's caller is gone. So a restore that is repeated at
// once finds the state saved.
func (s *Server) putSnapshot(c *gin.Context) error {
	installed, err := s.Install(c.Request.Context(), s.SlowBody(c))
	if err != nil {
		return err
	}
	return httpio.Reply(c, http.StatusOK, installed)
}

// Install does the work of PUT /snapshot. Once it has read the body, it continues even if ctx ends.
func (s *Server) Install(ctx context.Context, body io.Reader) (none api.Installed, _ error) {
	if err := s.installing.Acquire(ctx, 1); err != nil {
		return none, s.LoopError(err, paxos.KindLocal)
	}
	defer s.installing.Release(1)
	var own paxos.Header
	var applied paxos.Slot
	if err := s.inspectWhileBusy(ctx, func() { own, applied = s.Learner.Header(), s.Learner.Applied() }); err != nil {
		return none, err
	}
	if !own.Cluster.IsZero() && applied > 1 { // refuse before reading the whole body
		return none, notBlank(fmt.Sprintf("%s belongs to cluster %s", own.Node, own.Cluster))
	}
	in, err := s.importBody(body, applied > 1)
	if err != nil {
		return none, importError(err)
	}
	installed, err := s.install(context.WithoutCancel(ctx), own, in)
	if err != nil {
		return none, err
	}
	if installed.Slot != in.Slot || installed.Digest != in.SavedDigest {
		return none, notBlank(fmt.Sprintf("%s already has another state, at slot %d", own.Node, installed.Slot))
	}
	return api.Installed{Learner: own.Node, Cluster: in.Cluster, Slot: in.Slot, Digest: in.FileDigest}, nil
}

// putRecovered answers PUT /recover: a learner that has left its cluster saves the state in the body, and restarts in
// the cluster of that state. It keeps its old files until the new state is durable and verified.
func (s *Server) putRecovered(c *gin.Context) error {
	if err := s.installing.Acquire(c.Request.Context(), 1); err != nil {
		return s.LoopError(err, paxos.KindLocal)
	}
	defer s.installing.Release(1)
	if err := s.requireLeft(c); err != nil {
		return err
	}
	if s.role.LearnerDisk == nil || s.replica != nil {
		return notBlank("only a learner of the key-value store can be recovered")
	}
	in, err := s.role.LearnerDisk.Stage(s.SlowBody(c), paxos.StoreID(random.ID()))
	if err != nil {
		return importError(err)
	}
	defer s.role.Restart(in.Cluster)
	return httpio.Reply(c, http.StatusOK,
		api.Installed{Learner: s.Settings.ID, Cluster: in.Cluster, Slot: in.Slot, Digest: in.FileDigest})
}

func importError(err error) error {
	switch {
	case wal.NoSpace(err):
		return httpio.NewProblem("not-blank", http.StatusConflict, "this learner's disk has no room for the state",
			"nothing was changed; enlarge the disk, and repeat the command")
	case errors.As(err, new(*fs.PathError)):
		return err
	}
	return httpio.BadRequest(err, installHint)
}

// importBody reads the state in the body. A learner that already has a state writes nothing, and only computes the
// digest to compare. So a repeated request needs no room on the disk.
func (s *Server) importBody(body io.Reader, hasState bool) (snapshot.Imported, error) {
	disk, mode := s.role.LearnerDisk, snapshot.ToSave
	switch {
	case disk == nil:
		return snapshot.ImportWhole(body, "the body", s.role.Rules.ReadState)
	case hasState:
		mode = snapshot.ToCompare
	case disk.Cluster().IsZero():
		mode = snapshot.ToSaveFirst
	}
	return disk.Keeper.Import(body, "the body", mode)
}

// install passes a state to the learner. It removes the state's files only after a refusal: if the loop has stopped,
// the snapshot keeper may still save a snapshot that refers to those files.
func (s *Server) install(ctx context.Context, own paxos.Header, in snapshot.Imported) (paxos.StateInstalled, error) {
	refuse := func(why error) (paxos.StateInstalled, error) {
		return paxos.StateInstalled{}, cmp.Or(in.Discard(), why)
	}
	message := paxos.InstallState{Cluster: in.Cluster, Config: in.Config, State: in.State,
		NamesMembers: in.State.(interface{ Members() paxos.Members }).Members().Configuration != nil}
	if in.Config != own.Config && !message.NamesMembers {
		return refuse(httpio.BadRequest(fmt.Errorf("the state is for the acceptor configuration %s, and %s has %s",
			in.Config, own.Node, own.Config), "all nodes need the same --acceptors"))
	}
	got, err := s.Loop.Do(ctx, paxos.Envelope{To: own.Node, Message: message})
	if other, ok := errors.AsType[*paxos.HeaderError](err); ok {
		return refuse(notBlank(other.Error())) // the learner's disk is bound to another cluster
	}
	if err != nil {
		return paxos.StateInstalled{}, s.LoopError(err, paxos.KindLocal)
	}
	installed, _ := got.Message.(paxos.StateInstalled)
	if installed.Why != "" {
		return refuse(notBlank(installed.Why))
	}
	// A Skimmed state was decoded without its data, which stays in a file.
	if _, skimmed := in.State.(snapshot.Skimmed); skimmed { // the imported file was only a temporary copy
		return installed, in.Discard()
	}
	return installed, nil
}

// notBlank returns the error for a learner that cannot take the state.
func notBlank(why string) error {
	return httpio.NewProblem("not-blank", http.StatusConflict, why, installHint)
}
