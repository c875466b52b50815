package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// FormTimeout is how long the nodes may take to start and form a cluster.
const FormTimeout = 30 * time.Second

// ErrNoAcceptor is the error of a command that needs an acceptor's address.
var ErrNoAcceptor = exit.Errorf(exit.Unavailable, "name some with --acceptors", "no acceptor is known")

// FormCluster forms a new cluster: it sends request to the acceptors in turn, until one reports that forming is done.
// timeoutHint is shown if ctx ends first.
func (env *Env) FormCluster(ctx context.Context, acceptors []string, timeoutHint string,
	request func(context.Context, string) (client.Initialised, error)) (client.Initialised, error) {
	if len(acceptors) == 0 {
		return client.Initialised{}, ErrNoAcceptor
	}
	ticker := time.NewTicker(200 * time.Millisecond)
	defer ticker.Stop()
	printed, answered := map[string]bool{}, false
	refusals := 0       // consecutive refusals of the certificate
	var noLearner error // the last refusal caused by a silent learner
	for attempt := 0; ; attempt++ {
		pending := "the acceptors to form the cluster"
		attemptCtx, cancel := context.WithTimeout(ctx, 2*time.Second)
		result, err := request(attemptCtx, acceptors[attempt%len(acceptors)])
		cancel()
		if lacksLearner(err) {
			sentence, hint := Describe(err)
			noLearner = exit.Errorf(exit.Unavailable, hint, "%s", sentence)
		}
		if refusals++; !IsCertificateRefused(err) {
			refusals = 0
		}
		switch {
		case refusals == len(acceptors) && !answered:
			return result, err
		case errors.Is(err, client.ErrConflict), errors.Is(err, client.ErrBadRequest), errors.Is(err, client.ErrNotFound):
			return result, withRecoverHint(err)
		case err != nil:
			pending += " (" + Sentence(err) + ")"
		case result.Progress != "forming":
			return result, nil
		default:
			answered = true
			if len(result.Waiting) > 0 {
				pending = fmt.Sprintf("%s to answer", human.List(result.Waiting))
			}
		}
		if !printed[pending] {
			env.Note("waiting for %s", pending)
			printed[pending] = true
		}
		select {
		case <-ctx.Done():
			if !answered && noLearner != nil {
				return result, noLearner
			}
			if !answered {
				return result, exit.Errorf(exit.Unavailable,
					"are the acceptors there? See --acceptors, and paxosctl members",
					"no acceptor accepted the request: waiting for %s", pending)
			}
			return result, exit.Errorf(exit.Unknown, timeoutHint, "the cluster is not formed yet: waiting for %s",
				pending)
		case <-ticker.C:
		}
	}
}

// withRecoverHint suggests paxosctl recover if a blank acceptor refuses because it has heard of an existing cluster.
func withRecoverHint(err error) error {
	if sentence, hint := Describe(err); hint == "" && strings.Contains(sentence, "and there is a cluster") {
		return (&exit.Error{Code: exit.Conflict, Err: errors.New(sentence),
			Hint: "nothing was changed; if a quorum of " +
				"that cluster's disks is lost, paxosctl recover makes a new one from its learners' state"}).Because(err)
	}
	return err
}

// AwaitReads waits until a new cluster answers a read. If the cluster runs a custom state machine, and so has no keys,
// it waits until the cluster serves.
func (p *Cluster) AwaitReads(ctx context.Context) (client.Keys, error) {
	ctx, cancel := context.WithTimeout(ctx, FormTimeout)
	defer cancel()
	if !p.id.IsZero() {
		p.id = paxos.ClusterID{} // the new cluster has a different id
		c, err := p.ClientFor(p.Endpoints)
		if err != nil {
			return client.Keys{}, err
		}
		p.Close()
		p.Client = c
	}
	for {
		shortCtx, stop := context.WithTimeout(ctx, diagnose.AnswerTimeout)
		latest, err := p.Count(shortCtx, client.Prefix(""))
		if KindOf(err) == "not-found" {
			if h, _ := p.Health(shortCtx, p.Endpoints[0]); h.Custom && h.Serving != nil && *h.Serving {
				err = nil
			}
		}
		stop()
		if err == nil || errors.Is(err, client.ErrDenied) {
			return latest, err
		}
		if ctx.Err() != nil {
			return latest, exit.Errorf(exit.Unknown, "paxosctl explain says why",
				"the cluster is made, and does not answer yet: %w", err)
		}
	}
}
