package routes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node/config"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/learner"
	"paxos/paxos"
)

const (
	surveyLimit   = 500 * time.Millisecond // for all acceptors to answer
	retireLimit   = time.Second            // for a leader to finish its open proposals
	membersHint   = `for example {"acceptors": ["acceptor1", "acceptor2", "acceptor4"], "learners": ["learner1"]}`
	unchangedHint = "nothing was changed; "
)

// surveyAcceptors makes the learner ask all acceptors about their disks, and waits up to surveyLimit for their answers.
// It returns the survey's number, by which the learner finds those answers.
func (s *Server) surveyAcceptors(ctx context.Context) (surveyID paxos.Number, err error) {
	l, known := s.Learner, false
	if err := s.inspectWhileBusy(ctx, func() { surveyID, known = l.Survey(), l.Known().Done() }); err != nil {
		return 0, err
	}
	if !known {
		return 0, s.LoopError(&paxos.HeaderError{Field: "cluster"}, paxos.KindSurvey)
	}
	ctx, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()
	_ = s.Loop.Await(ctx, func() bool { return l.Answered(surveyID) }) // silent acceptors are left out
	return surveyID, nil
}

func (s *Server) getMembers(c *gin.Context) error {
	m, err := s.Membership(c.Request.Context())
	if err != nil {
		return err
	}
	return httpio.Reply(c, http.StatusOK, m)
}

// Membership returns a learner's view of the members, after it has asked the acceptors.
func (s *Server) Membership(ctx context.Context) (api.Membership, error) {
	surveyID, err := s.surveyAcceptors(ctx)
	if err != nil {
		return api.Membership{}, err
	}
	return s.membership(ctx, surveyID)
}

// membership returns the learner's view of the members, with the disks that have answered the given survey.
func (s *Server) membership(ctx context.Context, surveyID paxos.Number) (api.Membership, error) {
	m := api.Membership{Holders: []paxos.NodeID{}, Running: []paxos.NodeID{}, Disks: []api.SeenDisk{}}
	if err := s.inspectWhileBusy(ctx, func() {
		known, own := s.Learner.Known(), s.role.Machine.Members()
		if m.Cluster, m.Configuration = known.Cluster, known.Configuration; own.Configuration != nil &&
			own.Configuration.At == known.At() {
			m.Holders = append(m.Holders, own.Holders...)
		}
		m.Running = append(m.Running, s.Learner.Running()...)
		for _, d := range s.Learner.Disks(surveyID) {
			m.Disks = append(m.Disks, api.SeenDisk(d))
		}
	}); err != nil {
		return m, err
	}
	m.Warning = sizesWarning(&m.Configuration.Set)
	return m, nil
}

// sizesWarning describes the drawback of quorum sizes other than a majority, or returns "". set.Lead is the number of
// acceptors that a leader needs.
func sizesWarning(set *paxos.Set) string {
	n := len(set.Disks)
	loss := fmt.Sprintf("if more than %d of the disks are lost for good, only paxosctl recover helps", n-set.Lead())
	switch {
	case set.Lead() == n/2+1:
		return ""
	case set.Read > set.Write:
		return fmt.Sprintf("writes need %d of %d acceptors while the leader stays; elections, linearizable reads, "+
			"changes of members and healing need %d; %s", set.Write, n, set.Read, loss)
	}
	return fmt.Sprintf("writes, a change of members and healing need %d of %d acceptors; %s", set.Write, n, loss)
}

// postMembers proposes a change of members, and answers when the change is in the log.
func (s *Server) postMembers(c *gin.Context) error {
	var request api.MemberChange
	if err := httpio.ReadJSON(c, httpio.SmallRequestBytes, &request, membersHint); err != nil {
		return err
	}
	timeout, err := s.ParseTimeout(c)
	if err != nil {
		return err
	}
	m, err := s.ChangeMembers(c.Request.Context(), &request, timeout)
	if err != nil {
		return err
	}
	return httpio.Reply(c, http.StatusOK, m)
}

// ChangeMembers makes a learner check a change, and bring it into the log.
func (s *Server) ChangeMembers(ctx context.Context, request *api.MemberChange,
	timeout time.Duration) (none api.Membership, _ error) {
	surveyID, err := s.surveyAcceptors(ctx)
	if err != nil {
		return none, err
	}
	learnerErr := s.checkNewLearners(ctx, request.Learners)
	var change paxos.Configure
	var refusal error
	done := false
	if err := s.inspectWhileBusy(ctx, func() { change, done, refusal = s.plan(request, surveyID) }); err != nil {
		return none, err
	}
	if refusal == nil && !done {
		refusal = learnerErr
	}
	if refusal == nil && !done {
		refusal = s.propose(ctx, &change, timeout)
	}
	if refusal != nil {
		return none, membersProblem(refusal)
	}
	return s.membership(ctx, surveyID)
}

// FullDisks asks the given acceptors, and returns the ids of those whose disks are full.
func (s *Server) FullDisks(ctx context.Context, ids []paxos.NodeID) (full []paxos.NodeID) {
	for i, h := range s.Healths(ctx, paxos.AcceptorRole, ids) {
		if h != nil && h.Disk != nil && h.Disk.Full {
			full = append(full, ids[i])
		}
	}
	return full
}

// plan returns the command for a change of members, or reports that the change is already done. It must be called in
// the loop. request.Base is the slot of the configuration that the caller expects. If the change is already done, plan
// succeeds whatever that base is, because the first answer may have been lost.
func (s *Server) plan(request *api.MemberChange, surveyID paxos.Number) (change paxos.Configure, done bool, err error) {
	if why := s.Behind(); why != "" {
		return change, false, serve.BehindError(why)
	}
	for _, d := range s.Learner.Disks(surveyID) {
		if d.At >= s.Learner.Applied() {
			return change, false, &serve.Error{Code: serve.NotApplied, Hint: unchangedHint +
				"try again, or ask another learner",
				Detail: "the members have changed, and this learner has not applied the change yet"}
		}
	}
	if err := s.checkMachines(request); err != nil {
		return change, false, err
	}
	change, err = s.Learner.Plan(&learner.Wanted{Acceptors: request.Acceptors, Learners: request.Learners,
		Renew: request.Renew, Read: request.Read, Write: request.Write, AtOnce: request.AtOnce}, surveyID)
	switch {
	case errors.Is(err, learner.ErrUnsound) || errors.Is(err, learner.ErrNotInLog):
		return change, false, err
	case change.Equal(&s.role.Machine.Members().Configuration.Set):
		return change, true, nil
	case request.Base != 0 && request.Base != change.Base:
		return change, false, paxos.ErrOtherBase
	}
	return change, false, cmp.Or(err, s.checkDiskCapacity(&change.Set))
}

// checkMachines refuses to add other machines to a machine that is set up to run alone. It must be called in the loop.
func (s *Server) checkMachines(request *api.MemberChange) error {
	own := s.Settings.ID.Machine()
	isOther := func(id paxos.NodeID) bool { return id.Machine() != own }
	grows := slices.ContainsFunc(slices.Concat(request.Acceptors, request.Learners), isOther)
	if grows && s.port.Host != nil && s.port.Host.IsAlone() {
		return httpio.NewProblem("machine-alone", http.StatusConflict,
			own+" initialises itself on an empty directory, so after a lost disk it would begin a second cluster",
			unchangedHint+"from now on start "+own+" with "+config.JoinAdvice(s.replica != nil))
	}
	return nil
}

// propose proposes a change repeatedly until the configuration has changed. It returns paxos.ErrOtherBase if another
// change was chosen instead.
func (s *Server) propose(ctx context.Context, change *paxos.Configure, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	outcome := make(chan error, 1)
	err := s.Loop.Await(ctx, func() bool {
		now := s.role.Machine.Members().Configuration
		switch {
		case now.At == change.Base:
			s.Learner.Change(*change) // Change limits how often it proposes
			return false
		case !now.Equal(&change.Set):
			outcome <- paxos.ErrOtherBase
		default:
			outcome <- nil
		}
		return true
	})
	if err != nil {
		return &serve.Error{Code: serve.Unknown, Detail: "the change is not in the log yet, but may still take effect",
			Hint: "request the same change again: it takes effect only once"}
	}
	return <-outcome
}

// membersProblem converts the refusal of a change of members into an HTTP problem with a hint.
func membersProblem(err error) error {
	const status = http.StatusConflict
	switch {
	case errors.Is(err, learner.ErrUnsound):
		return httpio.BadRequest(err, membersHint)
	case errors.Is(err, learner.ErrNotInLog):
		return httpio.NewProblem("not-in-log", status, err.Error(),
			unchangedHint+"the members are written to the log as soon as a quorum runs: try again")
	case errors.Is(err, learner.ErrNoAnswer):
		return httpio.NewProblem("too-few-answer", status, err.Error(),
			unchangedHint+"paxosctl member list shows the members")
	case errors.Is(err, learner.ErrTooSudden):
		return httpio.NewProblem("too-sudden", status, err.Error(),
			unchangedHint+`take smaller steps, as paxosctl member does, or accept the risk with "at_once"`)
	case errors.Is(err, paxos.ErrIncomplete):
		return httpio.NewProblem("change-under-way", status, err.Error(),
			unchangedHint+"wait until the current change is complete; "+
				"a permanently dead learner can be replaced meanwhile")
	case errors.Is(err, paxos.ErrOtherBase):
		return httpio.NewProblem("other-base", status, err.Error(), unchangedHint+"check GET /members, and try again")
	}
	return err
}

// postRetire makes a proposer hand over its leadership, and stop campaigning.
func (s *Server) postRetire(c *gin.Context) error {
	var successor paxos.NodeID
	for _, id := range s.links.Gossip.Of(paxos.ProposerRole) {
		if id != s.Settings.ID {
			successor = cmp.Or(successor, id)
		}
	}
	if successor == "" {
		return httpio.NewProblem("last-proposer", http.StatusConflict, "no other proposer is running",
			unchangedHint+"start one first")
	}
	p := s.role.Proposer
	if err := s.InspectLoop(c, func() { p.Stop(successor, s.Settings.Ticks(retireLimit)) }); err != nil {
		return err
	}
	if err := s.Loop.Await(c.Request.Context(), p.Stopped); err != nil {
		return s.Stuck(err)
	}
	return httpio.Reply(c, http.StatusOK, map[string]any{"node": s.Settings.ID})
}

// postRecover performs one step of paxosctl recover. With "leave", the node leaves its cluster for good. With "join",
// it sets its files aside and joins the new cluster.
func (s *Server) postRecover(c *gin.Context) error {
	var request api.RecoveryStep
	if err := httpio.ReadJSON(c, httpio.SmallRequestBytes, &request, recoverHint); err != nil {
		return err
	}
	switch {
	case request.Step == "leave":
		if err := s.role.Leave(c.Request.Context()); err != nil {
			return s.Stuck(err)
		}
	case request.Step != "join":
		return httpio.BadRequest(fmt.Errorf(`step %q is neither "leave" nor "join"`, request.Step), recoverHint)
	case request.Cluster.IsZero() || request.Store == 0:
		return httpio.BadRequest(errors.New(`"join" needs "cluster" and "store"`), recoverHint)
	default:
		if err := s.requireLeft(c); err != nil {
			return err
		}
		s.role.Join(request.Cluster, request.Store)
	}
	return httpio.Reply(c, http.StatusOK, map[string]any{"node": s.Settings.ID})
}

const recoverHint = "paxosctl recover runs these steps in order"

// requireLeft returns an error unless the node has left its cluster, or its disk may be set aside for another reason.
func (s *Server) requireLeft(c *gin.Context) error {
	left := false
	err := s.InspectLoop(c, func() {
		left = s.Learner != nil && s.Learner.Left() || s.Learner == nil && s.role.Acceptor.Discardable()
	})
	if err != nil || left {
		return err
	}
	return httpio.NewProblem("not-left", http.StatusConflict,
		fmt.Sprintf("%s has not left its cluster", s.Settings.ID), unchangedHint+recoverHint)
}

// boundedMachine is a state machine whose size the learners limit. Its methods must be called in the loop.
type boundedMachine interface {
	CheckLearners(wanted []paxos.NodeID) error
	CheckNewLearner(paxos.NodeID, api.Limits) error
}

// checkDiskCapacity refuses members whose disks could not hold the state. It must be called in the loop.
func (s *Server) checkDiskCapacity(wanted *paxos.Set) error {
	if m, ok := s.role.Machine.(boundedMachine); ok {
		if err := m.CheckLearners(wanted.Learners); err != nil {
			return httpio.NewProblem("no-room-for-twins", http.StatusConflict, err.Error(),
				unchangedHint+"add a learner first, delete keys, or enlarge the disks")
		}
	}
	return nil
}

// checkNewLearners asks each wanted learner that is not yet a member for its limits. It returns an error if such a
// learner does not answer, or could not hold the state.
func (s *Server) checkNewLearners(ctx context.Context, wanted []paxos.NodeID) (refusal error) {
	m, ok := s.role.Machine.(boundedMachine)
	ids := slices.DeleteFunc(slices.Clone(wanted), s.Configuration().ListsLearner)
	if !ok || len(ids) == 0 {
		return nil
	}
	healths := s.Healths(ctx, paxos.LearnerRole, ids)
	if i := slices.Index(healths, nil); i >= 0 {
		return fmt.Errorf("%w: learner %s is not running, or does not say its limits", learner.ErrNoAnswer, ids[i])
	}
	if err := s.inspectWhileBusy(ctx, func() {
		for i, h := range healths {
			if h.Limits != nil {
				refusal = cmp.Or(refusal, m.CheckNewLearner(ids[i], *h.Limits))
			}
		}
	}); err != nil || refusal == nil {
		return err
	}
	return httpio.NewProblem("learner-too-small", http.StatusConflict, refusal.Error(),
		unchangedHint+"give that learner more memory or a larger disk, or delete keys")
}
