package routes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/codec"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// roleStatus returns the role's status. It must be called in the loop.
func (s *Server) roleStatus() any {
	switch p := s.role; {
	case p.Acceptor != nil:
		return p.Acceptor.Status()
	case p.Proposer != nil:
		return p.Proposer.Status()
	case p.Learner != nil:
		return p.Learner.Status()
	default:
		return p.Session.Status()
	}
}

const noCluster = "no quorum of acceptors has said yet which cluster this is"

// getHealth answers GET /health with the node's state. Unless the status is "ok", the field Why explains it.
func (s *Server) getHealth(c *gin.Context) error {
	h := api.Health{Node: s.Settings.ID, Role: s.Settings.Role, Status: "ok", Version: s.port.Version,
		Start:   s.links.Hub.Start(),
		Started: s.Started.UTC().Format(time.RFC3339), Uptime: time.Since(s.Started).Seconds(),
		Acceptors: s.Settings.Seeds().Acceptors, Learners: s.Settings.Seeds().Learners,
		CutFrom: s.links.Hub.CutFrom(), Stopped: s.stoppedNodesOfMachine(), Strangers: s.strangers(),
		Access: string(s.Settings.Access()), PlainGossip: s.links.Gossip.AcceptsPlain()}
	err := s.InspectLoop(c, func() {
		h.State, h.Cluster = s.roleStatus(), s.role.Core().Header().Cluster
		if h.Configuration = s.Loop.Configuration(); h.Configuration != nil && h.Configuration.At > 0 {
			h.Acceptors, h.Learners = h.Configuration.Acceptors(), h.Configuration.Learners
		}
		if s.role.Archives != nil {
			h.Archives = s.role.Archives.List()
		}
		if s.role.Starts != nil {
			h.Starts = paxos.Number(s.role.Starts())
		}
		if a := s.role.Acceptor; a != nil {
			h.Why = a.WhyNotVoting()
			switch {
			case a.Barred():
				h.Status = "mute"
			case a.Status().Standing == paxos.Left:
				h.Status = "left"
			case h.Why != "":
				h.Status = "waiting"
			case s.voteStatus.Load().refusal != "":
				h.Status, h.Why = "mute", s.voteStatus.Load().refusal
			}
		} else if l := s.Learner; l != nil && l.Left() {
			h.Status, h.Why = "left", "it has left its cluster for a recovery: paxosctl recover continues the recovery"
		} else if h.Cluster.IsZero() {
			h.Status, h.Why = "waiting", noCluster
		} else if l != nil && l.Doubt() != "" {
			h.Status, h.Why = "waiting", l.Doubt()
		} else if h.Why = s.Behind(); h.Why != "" {
			h.Status = "waiting"
		}
	})
	if err != nil {
		return err
	}
	s.addWriteStatus(c.Request.Context(), &h)
	if s.role.Disk != nil {
		h.Disk = s.role.Disk()
	}
	if h.Status == "ok" && h.Disk != nil && h.Disk.Full {
		h.Status, h.Why = "full", h.Disk.Why
	}
	if identity := s.links.Hub.Dialer.Identity; identity != nil {
		h.CertificateEnds, h.NeedsCertificate = identity.Expiry(), s.Settings.TLS.NeedsCertificate()
		h.TLSRequire, h.TLSEnforced = string(s.Settings.TLS.Require), string(s.Settings.TLS.Enforced())
	}
	if s.role.ClusterVersion != nil {
		h.ClusterVersion = s.role.ClusterVersion()
	}
	s.port.Frontend.AddHealth(&h)
	return httpio.Reply(c, http.StatusOK, h)
}

// addWriteStatus records in h whether writes are served. It adds nothing in a process with only a learner, which cannot
// tell. A standalone proposer, acceptor or learner takes no writes from users, so its status stays that of its role,
// unless it is isolated.
func (s *Server) addWriteStatus(ctx context.Context, h *api.Health) {
	j := s.Judge(ctx)
	if j.Partial {
		return
	}
	j.Obstacle = cmp.Or(j.Obstacle, s.whyNoConnections())
	h.Serving, h.Leader = new(j.Obstacle == ""), j.Leader
	if j.Obstacle != "" && h.Status == "ok" && (s.port.Host != nil || s.role.Session != nil || s.IsIsolated()) {
		h.Status, h.Why = "unavailable", j.Obstacle
	}
}

// postVersion raises the cluster's version without waiting for --raise-after. The answer comes when it is raised.
func (s *Server) postVersion(c *gin.Context) error {
	if h, err := s.header(c.Request.Context()); err != nil || h.Cluster.IsZero() {
		return s.LoopError(cmp.Or[error](err, &paxos.HeaderError{Field: "cluster"}), paxos.KindSurvey)
	}
	timeout, err := s.ParseTimeout(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Request.Context(), timeout)
	defer cancel()
	v, err := s.role.RaiseVersion(ctx)
	switch {
	case err != nil:
		return &serve.Error{Code: serve.Unknown,
			Detail: fmt.Sprintf("the cluster does not have version %d yet, "+
				"but the raise may still take effect", v.Next),
			Hint: "do not downgrade to an older release before GET /health says which version the cluster has"}
	case len(v.Missing) > 0:
		return httpio.NewProblem("wrong-release", http.StatusConflict,
			fmt.Sprintf("version %d needs all nodes, but %v do not support it or have not reported yet",
				v.Next, v.Missing),
			"upgrade them first, or wait a few seconds")
	}
	return httpio.Reply(c, http.StatusOK, v)
}

func replyOK(c *gin.Context) error {
	httpio.WriteBody(c, http.StatusOK, "text/plain; charset=utf-8", []byte("ok\n"))
	return nil
}

// getLivez reports whether the loop and the disk make progress. It never depends on a quorum.
func (s *Server) getLivez(c *gin.Context) error {
	if err := s.CheckLive(); err != nil {
		return err
	}
	return replyOK(c)
}

// CheckLive returns an error if the node's loop is stuck. A slow state machine does not count: after a restart it would
// begin the same work again.
func (s *Server) CheckLive() error {
	if s.Loop.Idle() > stuckAfter && !s.IsBusy() {
		stuck := s.Stuck(errors.New("stuck"))
		stuck.Hint = "the disk may be stuck"
		return stuck
	}
	return nil
}

// A node is ready when a rollout may stop the next node. It becomes ready once per process, and stays ready if the
// quorum is lost: readiness does not depend on other nodes.
const (
	clusterTimeout = 5 * time.Second        // a node that finds no cluster for this long assumes there is none
	catchUpEvery   = 100 * time.Millisecond // minimum time between two attempts of catchUp
)

// getReadyz reports whether the node can do its job, or waits to be initialised. An acceptor is ready if its votes
// count or will count. A learner is ready once it has caught up with the chosen slots. A client service is ready once a
// learner has reported to it. A node that is not a member is always ready, because the cluster does not need it.
func (s *Server) getReadyz(c *gin.Context) error {
	if err := s.checkReadyz(c.Request.Context()); err != nil {
		return err
	}
	return replyOK(c)
}

func (s *Server) checkReadyz(ctx context.Context) error {
	return cmp.Or(s.checkCertificate(), s.CheckReady(ctx), s.CheckRoom(ctx))
}

// checkCertificate returns an error if the node's certificate has expired. Open streams stay open after that, so the
// node may still seem to work.
func (s *Server) checkCertificate() error {
	identity := s.links.Hub.Dialer.Identity
	if identity == nil || time.Now().Before(identity.Expiry()) {
		return nil
	}
	return httpio.NewProblem("unavailable", http.StatusServiceUnavailable,
		fmt.Sprintf("the certificate of %s expired at %s", s.Settings.ID, identity.Expiry().UTC().Format(time.RFC3339)),
		"renew it (paxosctl certs renew); the node reads the new file without a restart")
}

// checkConnections returns an error if the node is a client service that refuses the requests of new connections.
func (s *Server) checkConnections() error { return WriteStatus{Obstacle: s.whyNoConnections()}.Err() }

// whyNoConnections returns which resource a client service lacks for new connections, as a sentence, or "".
func (s *Server) whyNoConnections() string {
	if lack := s.Budget.Lacks(); lack != "" && s.role.Session != nil {
		return fmt.Sprintf("%s has no %s left for new connections", s.Settings.ID, lack)
	}
	return ""
}

// CheckRoom returns an error if the node is an acceptor with a full disk. It is not part of CheckReady, because
// systemd ends a process that does not become ready after its start.
func (s *Server) CheckRoom(context.Context) error {
	if s.role.Acceptor == nil || s.role.Disk == nil {
		return nil
	}
	if d := s.role.Disk(); d != nil && d.Full {
		return httpio.NewProblem("unavailable", http.StatusServiceUnavailable,
			fmt.Sprintf("the disk of %s is full: %s", s.Settings.ID, d.Why),
			"it counts as failed, and returns by itself when there is room")
	}
	return nil
}

// CheckReady returns why the node is not ready, or nil. A replica's learner that was ready stays ready while it makes
// progress, even if a long turn keeps its loop from answering (see awaitProgress).
func (s *Server) CheckReady(ctx context.Context) error {
	if s.awaitProgress(ctx) {
		return nil
	}
	mute, behind, starting := "", "", ""
	var frontendErr error
	if err := s.Inspect(ctx, func() {
		if l := s.Learner; l != nil && l.Outside() {
			return
		}
		if a := s.role.Acceptor; a != nil && a.NeededButNotVoting() {
			mute = a.WhyNotVoting()
		} else if a != nil {
			mute = s.voteStatus.Load().refusal
		}
		behind, starting, frontendErr = s.Behind(), s.whyNotReady(), s.port.Frontend.CheckReady()
	}); err != nil {
		return s.Stuck(err)
	}
	switch {
	case behind != "":
		e := serve.BehindError(behind)
		e.Hint = "if no learner has a snapshot, restore the directory of a learner that had one"
		return e
	case mute != "":
		return httpio.NewProblem("mute", http.StatusServiceUnavailable, mute,
			"this acceptor does not vote; the cluster works while a quorum of the others is left")
	case s.IsIsolated():
		return WriteStatus{Obstacle: fmt.Sprintf("%s %s", s.Settings.ID, paxos.IsIsolated)}.Err()
	case starting != "":
		return httpio.NewProblem("starting", http.StatusServiceUnavailable, starting,
			"it already answers some requests; see /health")
	}
	return frontendErr
}

// whyNotReady returns what a node still needs to become ready for the first time, or "". It must be called in the loop.
func (s *Server) whyNotReady() string {
	// A blank disk may have replaced a lost disk. It is not ready until it has had time to find its cluster.
	blank := s.role.Acceptor != nil && s.role.Acceptor.Status().Standing == paxos.Blank
	switch {
	case !s.voteStatus.Load().confirmed && time.Since(s.Started) <= clusterTimeout:
		return fmt.Sprintf("%s has just started and does not know yet whether its votes count", s.Settings.ID)
	case s.role.Acceptor != nil && s.role.Acceptor.Joining():
		return fmt.Sprintf("%s is joining, and the change of members is not complete yet", s.Settings.ID)
	case s.Learner != nil && s.Learner.Doubt() != "":
		return s.Learner.Doubt()
	case s.Learner == nil && s.role.Session == nil && !blank || s.ready.Load():
		return ""
	case blank || s.role.Core().Header().Cluster.IsZero():
		if time.Since(s.Started) > clusterTimeout {
			return ""
		}
		return fmt.Sprintf("%s has just started and does not know yet whether there is a cluster", s.Settings.ID)
	case s.Learner != nil:
		return fmt.Sprintf("%s has just started and is catching up: it has applied the slots below %d", s.Settings.ID,
			s.Learner.Applied())
	case len(s.role.Session.Learners()) == 0:
		return fmt.Sprintf("%s has just started and no learner has reported to it yet", s.Settings.ID)
	}
	s.ready.Store(true)
	return ""
}

// catchUp makes a learner ready. It repeats a linearizable read until one succeeds, which shows that the learner has
// applied all slots that were chosen at some moment after its start.
func (s *Server) catchUp(ctx context.Context) {
	known := func() bool { return !s.role.Core().Header().Cluster.IsZero() }
	if s.Learner == nil || s.Loop.Await(ctx, known) != nil {
		return
	}
	ticker := time.NewTicker(catchUpEvery)
	defer ticker.Stop()
	for {
		if s.AwaitRead(ctx, s.Settings.RequestTimeout) == nil {
			s.ready.Store(true)
			return
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) getGossip(c *gin.Context) error {
	g := s.links.Gossip
	return httpio.Reply(c, http.StatusOK, map[string]any{"node": s.Settings.ID, "members": g.Members(),
		"leader": g.Leader(), "streams": s.links.Hub.Streams(), "lineage": s.links.Hub.Dialer.Lineage()})
}

// maxJoinAddresses is the maximum number of addresses in one POST /gossip.
const maxJoinAddresses = 64

func (s *Server) postGossip(c *gin.Context) error {
	const hint = `for example {"join": ["127.0.0.1:14001"]}`
	var request struct {
		Join []string `json:"join"`
	}
	if err := httpio.ReadJSON(c, httpio.SmallRequestBytes, &request, hint); err != nil {
		return err
	}
	switch n := len(request.Join); {
	case n == 0:
		return httpio.BadRequest(fmt.Errorf("join lists no address; 1 to %d are needed", maxJoinAddresses), hint)
	case n > maxJoinAddresses:
		return httpio.BadRequest(codec.Oversize("join lists %d addresses, at most %d are allowed", n, maxJoinAddresses),
			hint)
	}
	n, err := s.links.Gossip.Join(request.Join)
	if err != nil {
		return httpio.NewProblem(string(serve.NoAnswer), http.StatusBadGateway, err.Error(),
			"an address is the host:port of gossip; a local node gossips on its REST port + 10000")
	}
	return httpio.Reply(c, http.StatusOK, map[string]any{"joined": n})
}
