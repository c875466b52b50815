package routes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/node"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/security/access"
	"paxos/paxos"
)

// learnersEvery is the pause between two rounds in which POST /init asks the learners whether they have a state. The
// rounds go on until all learners have answered, or the request times out. repeatInit pauses equally long.
const learnersEvery = 50 * time.Millisecond

// initRoute adds POST /init. Blank acceptors do not prove that there never was a cluster: its disks may be lost, and
// the learners' snapshots may be the only copy of its data. So the route asks the learners before it passes the message
// on.
func (s *Server) initRoute(g Group, path string) {
	forward := s.message(paxos.KindInit)
	g.POST(path, func(c *gin.Context) error {
		force, err := httpio.Flag(c, "force")
		if err != nil {
			return err
		}
		timeout, err := s.ParseTimeout(c)
		if err != nil {
			return err
		}
		if !httpio.RequestsStream(c) {
			if err := s.checkInit(c.Request.Context(), timeout, force); err != nil {
				return err
			}
		}
		return forward(c)
	}, "force", "timeout")
	g.router.messages = append(g.router.messages, paxos.KindInit)
}

// checkInit returns why a blank acceptor must not create a cluster, or nil.
func (s *Server) checkInit(ctx context.Context, timeout time.Duration, force bool) error {
	blank := false
	if err := s.Inspect(ctx, func() {
		// A blank disk is barred from voting if, for example, it has found an existing cluster. It refuses init by
		// itself.
		blank = s.role.Acceptor.Status().Standing == paxos.Blank && !s.role.Acceptor.Barred()
	}); err != nil {
		return s.Stuck(err)
	}
	if !blank {
		return nil
	}
	if err := s.checkLearnersBlank(ctx, timeout, force); err != nil {
		return err
	}
	return s.checkAccess(ctx)
}

// checkAccess refuses to create a cluster that would be closed at some nodes, and open at others. It asks all nodes
// that gossip has found.
func (s *Server) checkAccess(ctx context.Context) error {
	roles := paxos.Roles()
	healths := make([][]*api.Health, len(roles))
	var asking sync.WaitGroup
	for i, role := range roles {
		asking.Go(func() { healths[i] = s.Healths(ctx, role, s.links.Gossip.Of(role)) })
	}
	asking.Wait()
	nodes := map[paxos.NodeID]access.Mode{s.Settings.ID: s.Settings.Access()}
	for _, h := range slices.Concat(healths...) {
		if h != nil {
			nodes[h.Node] = access.Mode(h.Access)
		}
	}
	if _, err := access.CheckNewCluster(nodes); err != nil && s.isBlank(ctx) {
		return httpio.NewProblem("open-cluster", http.StatusBadRequest, err.Error(),
			unchangedHint+access.Advice(false))
	}
	return nil
}

// Init is the equivalent of paxosctl init, at an acceptor. It waits for all other acceptors and learners until ctx
// ends.
func (s *Server) Init(ctx context.Context) error {
	if err := s.AwaitBlank(ctx); err != nil {
		return err
	}
	return s.Form(ctx, paxos.Init{})
}

// AwaitBlank returns nil when all learners have said that they have no state, or if this acceptor is not blank. It asks
// again while learners are silent, until ctx ends. It fails at once if a learner has a state, or checkAccess refuses.
func (s *Server) AwaitBlank(ctx context.Context) error {
	return s.repeatInit(ctx, func() (bool, error) {
		err := s.checkInit(ctx, s.Settings.RequestTimeout, false)
		return err == nil || errors.As(err, new(*httpio.ProblemDetails)), err
	})
}

// Form repeats a paxos.Init or a paxos.Begin at this acceptor, until all acceptors are members of a cluster.
func (s *Server) Form(ctx context.Context, request paxos.Message) error {
	return s.repeatInit(ctx, func() (bool, error) {
		own, _ := s.header(ctx) // if this fails, Do fails too
		got, err := s.Loop.Do(ctx, own.Envelope(own.Node, request))
		reply, answered := got.Message.(paxos.Initialised)
		if answered && reply.Progress == paxos.InitRefused {
			return true, errors.New(reply.Why)
		}
		return answered && reply.Progress != paxos.InitForming, err
	})
}

// repeatInit repeats a step of an initialisation until the step is done, and logs why it is waiting.
func (s *Server) repeatInit(ctx context.Context, step func() (isDone bool, _ error)) error {
	report := time.Now().Add(clusterTimeout)
	for waitsFor := "the acceptors have not all answered"; ; {
		if time.Now().After(report) {
			s.Log.Warnf("init waits: %s; all members must run, and have the same list of members", waitsFor)
			report = time.Now().Add(time.Minute)
		}
		if isDone, err := step(); isDone || errors.Is(err, node.ErrStopped) {
			return err
		} else if err != nil && ctx.Err() == nil {
			waitsFor = err.Error()
		}
		if !sleep.For(ctx, learnersEvery) {
			return fmt.Errorf("%s: %w", waitsFor, ctx.Err())
		}
	}
}

// checkLearnersBlank fails if the disk of a listed learner belongs to a cluster. Unless force is set, it also fails if
// a listed learner does not answer.
func (s *Server) checkLearnersBlank(ctx context.Context, timeout time.Duration, force bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var silent []string
	ids := s.Settings.Seeds().Learners
	answers := Healths(ctx, s.links.Hub, paxos.LearnerRole, ids)
	// Gossip may not have found the learners yet.
	for !force && slices.Contains(answers, nil) && sleep.For(ctx, learnersEvery) {
		for i, h := range Healths(ctx, s.links.Hub, paxos.LearnerRole, ids) {
			answers[i] = cmp.Or(h, answers[i])
		}
	}
	for i, h := range answers {
		switch {
		case h == nil:
			silent = append(silent, string(ids[i]))
		case h.Disk != nil && h.Disk.Cluster != nil && s.isBlank(ctx):
			return httpio.NewProblem(string(serve.WrongCluster), http.StatusConflict,
				fmt.Sprintf("%s has the state of cluster %s, perhaps its only copy", ids[i], h.Disk.Cluster),
				unchangedHint+"paxosctl recover builds a cluster from that state")
		}
	}
	if len(silent) == 0 || force {
		return nil
	}
	return &serve.Error{Code: serve.NoLearner,
		Detail: fmt.Sprintf("no answer from %s: a learner may have the only copy of an earlier cluster's state",
			strings.Join(silent, ", ")),
		Hint: unchangedHint + "start all learners first: if they have a state, " +
			"paxosctl recover builds a cluster from it; if they never ran, ?force initialises without them"}
}

// isBlank reports whether this acceptor is still blank. Another request may have made the cluster meanwhile.
func (s *Server) isBlank(ctx context.Context) bool {
	h, err := s.header(context.WithoutCancel(ctx))
	return err != nil || h.Cluster.IsZero()
}
