package routes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/acceptor"
	"paxos/internal/base/jsonlines"
	"paxos/internal/node/httpio"
	"paxos/internal/security/certs"
	"paxos/paxos"
)

// A protocol message in an HTTP request is manual: it comes from a person, who may break the rules that nodes follow.
// Package acceptor checks such a message against testimony, which is an acceptor's report of its promise and its votes.
// This file collects the testimony. Messages on streams do not pass through here.

// testimonyTimeout is how long a node waits for an acceptor's testimony, unless the answers so far are enough.
const testimonyTimeout = 2 * time.Second

// deliver passes a manual message to the loop, if that is safe, and returns the answer.
//
// The loop replaces the sender's name, and roles count votes, promises and reports only from members. So most kinds of
// message can do no harm. The cases below are the kinds that a role accepts from any sender.
func (s *Server) deliver(ctx context.Context, e paxos.Envelope) (none paxos.Envelope, err error) {
	switch m := e.Message.(type) {
	case paxos.Prepare:
		err = s.checkInLoop(ctx, e, func() error { return s.role.Acceptor.CheckPrepare(m.Ballot) })
	case paxos.Accept:
		return s.deliverAccept(ctx, e, m)
	case paxos.Learn:
		err = s.checkLearn(ctx, e, m)
	case paxos.Heartbeat:
		m.Chosen = 0 // otherwise the next leader would skip the slots below it
		e.Message = m
	case paxos.Proposed, paxos.Refused: // a false refusal would make a client report "not applied"
		return none, s.checkInLoop(ctx, e, func() error { return nil })
	}
	if err != nil {
		return none, err
	}
	got, err := s.Loop.Do(ctx, e)
	if err != nil {
		return none, s.LoopError(err, e.Message.Kind())
	}
	return got, nil
}

// checkInLoop applies the loop's own checks to e without delivering it. If e passes, it calls check in the loop.
func (s *Server) checkInLoop(ctx context.Context, e paxos.Envelope, check func() error) error {
	var refused, violation error
	if err := s.Inspect(ctx, func() {
		if refused = s.Loop.Check(e); refused == nil {
			violation = check()
		}
	}); err != nil {
		return s.LoopError(err, e.Message.Kind())
	}
	if refused != nil {
		return s.LoopError(refused, e.Message.Kind())
	}
	return explainViolation(violation)
}

// deliverAccept passes an Accept to the acceptor only if the testimony shows that it follows a proposer's rules.
func (s *Server) deliverAccept(ctx context.Context, e paxos.Envelope, m paxos.Accept) (got paxos.Envelope, err error) {
	var nack paxos.Envelope
	var voters *paxos.Configuration
	if err := s.checkInLoop(ctx, e, func() error {
		a := s.role.Acceptor
		if refusal, refuses := a.Refusal(m); refuses {
			nack = a.Header().Envelope("", refusal)
			return nil
		}
		voters = a.Known().Configuration.Of(m.Ballot.Config)
		return nil
	}); err != nil {
		return got, err
	}
	switch refusal, refuses := nack.Message.(paxos.Nack); {
	case !refuses:
		if err := s.runTrial(ctx, e.Cluster, m, voters); err != nil {
			return got, explainViolation(err)
		}
	case refusal.Reason != paxos.Preempted:
		return nack, nil
	default:
		// A promise never decreases, so the acceptor will refuse the ballot itself, and show that in its events.
	}
	m.Chosen = 0 // it is only a hint, and the trial has not proved it
	e.Message = m
	if got, err = s.Loop.Do(ctx, e); err != nil {
		return got, s.LoopError(err, paxos.KindAccept)
	}
	return got, nil
}

// runTrial checks an Accept against the voters' testimony; an acceptor.Trial holds the rules. A second round of
// questions reserves the slots for this value, so that a value refused in the first round does not use up the ballot.
func (s *Server) runTrial(ctx context.Context, cluster paxos.ClusterID, m paxos.Accept,
	voters *paxos.Configuration) error {
	trial := acceptor.NewTrial(m, voters)
	q := witnessQuestion{cluster, trial.Question}
	if err := s.collectTestimony(ctx, voters.Acceptors(), q, trial.Judge); err != nil {
		return err
	}
	q.Reserve = true
	return s.collectTestimony(ctx, voters.Acceptors(), q, trial.JudgeReserved)
}

// checkLearn refuses votes that their acceptor does not confirm. The learner counts even confirmed votes only when
// that acceptor sends them.
func (s *Server) checkLearn(ctx context.Context, e paxos.Envelope, m paxos.Learn) error {
	var owners []paxos.NodeID
	if err := s.checkInLoop(ctx, e, func() error {
		if c := s.Learner.Known().Configuration; c != nil {
			for _, disk := range c.ListedDisks() {
				if disk.Store == m.Store {
					owners = append(owners, disk.Acceptor)
				}
			}
		}
		return nil
	}); err != nil {
		return err
	}
	q := witnessQuestion{e.Cluster, acceptor.QuestionOf(m.Votes)}
	return explainViolation(s.collectTestimony(ctx, owners, q, func(testimonies []acceptor.Testimony) error {
		if i := slices.IndexFunc(testimonies,
			func(w acceptor.Testimony) bool { return w.Disk.Store == m.Store }); i >= 0 {
			return acceptor.CheckVotes(m.Votes, testimonies[i])
		}
		return acceptor.CheckVotes(m.Votes, acceptor.Testimony{})
	}))
}

// collectTestimony asks acceptors for their testimony, and calls judge after each answer. It returns nil as soon as
// judge does, and otherwise judge's last error.
func (s *Server) collectTestimony(ctx context.Context, ids []paxos.NodeID, q witnessQuestion,
	judge func([]acceptor.Testimony) error) error {
	ctx, cancel := context.WithTimeout(ctx, testimonyTimeout)
	defer cancel()
	answers := make(chan acceptor.Testimony, len(ids))
	for _, id := range ids {
		go func() { answers <- s.testimonyOf(ctx, id, q) }()
	}
	var testimonies []acceptor.Testimony
	err := judge(testimonies)
	for err != nil && len(testimonies) < len(ids) {
		testimonies = append(testimonies, <-answers)
		err = judge(testimonies)
	}
	return err
}

// testimonyOf returns an acceptor's answer to q, or the zero Testimony if there is none when ctx ends.
func (s *Server) testimonyOf(ctx context.Context, id paxos.NodeID, q witnessQuestion) acceptor.Testimony {
	if id == s.Settings.ID {
		answer, _ := s.testify(ctx, q) // zero after an error
		return answer
	}
	witness := NodeClient(s.links.Hub, certs.Node{Role: paxos.AcceptorRole, ID: id})
	defer witness.Close()
	for _, address := range s.links.Hub.Addresses(id) {
		var answer acceptor.Testimony
		if witness.Post(ctx, address, "/witness", q, &answer) == nil {
			return answer
		}
	}
	return acceptor.Testimony{}
}

// witnessQuestion is the body of POST /witness.
type witnessQuestion struct {
	Cluster paxos.ClusterID `json:"cluster"`
	acceptor.Question
}

// witnessRoute adds POST /witness, where another node asks for this acceptor's testimony.
func (s *Server) witnessRoute(g Group, path string) {
	s.witness = acceptor.NewWitness(s.role.Acceptor)
	g.POST(path, func(c *gin.Context) error {
		b, err := httpio.ReadBody(c, httpio.MessageBytes)
		if err != nil {
			return err
		}
		var q witnessQuestion
		if err = jsonlines.CheckShape(b, messageItems); err == nil {
			err = paxos.StrictJSON(b, &q)
		}
		if err != nil {
			return httpio.BadRequest(err, "docs/reference/api.md shows the fields")
		}
		answer, err := s.testify(c.Request.Context(), q)
		if err != nil {
			return err
		}
		return httpio.Reply(c, http.StatusOK, answer)
	})
}

// testify returns this acceptor's testimony. It refuses a question from another cluster.
func (s *Server) testify(ctx context.Context, q witnessQuestion) (acceptor.Testimony, error) {
	var answer acceptor.Testimony
	var own paxos.ClusterID
	if err := s.Inspect(ctx, func() {
		if own = s.role.Core().Header().Cluster; own == q.Cluster {
			answer = s.witness.Testify(q.Question)
		}
	}); err != nil {
		return acceptor.Testimony{}, s.Stuck(err) // answer may still be written to
	}
	if own != q.Cluster {
		return answer, s.LoopError(&paxos.HeaderError{Field: "cluster", Got: q.Cluster.String(), Want: own.String()},
			paxos.KindLocal)
	}
	return answer, nil
}

// explainViolation converts an acceptor.Violation to a 409 whose hint states the rule. It returns other errors, and
// nil, unchanged.
func explainViolation(err error) error {
	if v, ok := errors.AsType[*acceptor.Violation](err); ok {
		return httpio.NewProblem("broken-rule", http.StatusConflict, v.Rule+": "+v.Detail, unchangedHint+v.Lesson)
	}
	return err
}

// checkContent refuses content that no node would send, and that would mislead or stop the nodes that receive it later.
func (s *Server) checkContent(m paxos.Message) error {
	switch m := m.(type) {
	case paxos.Prepare:
		return checkName("proposer", m.Ballot.Proposer)
	case paxos.Heartbeat:
		return checkName("proposer", m.Ballot.Proposer)
	case paxos.Propose:
		return s.checkCommands(m.Commands)
	case paxos.Accept:
		for _, p := range m.Proposals {
			if err := s.checkCommands(p.Value.Commands); err != nil {
				return err
			}
		}
		return checkName("proposer", m.Ballot.Proposer)
	}
	return nil
}

func (s *Server) checkCommands(commands []paxos.Command) error {
	for _, c := range commands {
		if c.Session != 0 && s.role.Rules.IsRaise(c.Body) { // nodes of the previous release might stop
			return errors.New("only learners raise the cluster version; ask one at POST /version")
		}
		if err := checkName("client", c.Client); err != nil {
			return err
		}
	}
	return nil
}

// checkName refuses ids that are reserved for a node's internal parts. Replies to such an id would reach that part,
// which does not expect them.
func checkName(field string, id paxos.NodeID) error {
	if id.IsLocal() {
		return fmt.Errorf("%q is %q, but names that begin with %q are reserved", field, id, paxos.LocalPrefix)
	}
	return nil
}
