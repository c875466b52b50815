package cli

import (
	"context"
	"errors"
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/wire/httpcall"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// FormTimeout is how long the nodes may take to start and form a cluster.
const FormTimeout = 30 * time.Second

// ErrNoAcceptor is the error of a command that needs an acceptor's address.
var ErrNoAcceptor = exit.Errorf(exit.Unavailable, "name some with --acceptors", "no acceptor is known")

// FormCluster forms a new cluster: it sends request to the acceptors in turn, until one reports that forming is done.
// timeoutHint is shown if ctx ends first.
func (env *Env) FormCluster(ctx context.Context, acceptors []string, timeoutHint string,
	request nodeclient.FormRequest) (paxos.Initialised, error) {
	if len(acceptors) == 0 {
		return paxos.Initialised{}, ErrNoAcceptor
	}
	printed, answered, pending := map[string]bool{}, false, ""
	refusals := 0       // consecutive refusals of the certificate
	var noLearner error // the last refusal caused by a silent learner
	result, err := nodeclient.Form(ctx, acceptors, request, func(waiting []paxos.NodeID, err error) error {
		if lacksLearner(err) {
			sentence, hint := Describe(err)
			noLearner = exit.Errorf(exit.Unavailable, hint, "%s", sentence)
		}
		if refusals++; !httpcall.IsCertificateRefused(err) {
			refusals = 0
		}
		answered, pending = answered || err == nil, "the acceptors to form the cluster"
		switch {
		case refusals == len(acceptors) && !answered:
			return err
		case err != nil:
			pending += " (" + Sentence(err) + ")"
		case len(waiting) > 0:
			pending = human.List(waiting) + " to answer"
		}
		if !printed[pending] {
			env.Note("waiting for %s", pending)
			printed[pending] = true
		}
		return nil
	})
	switch {
	case err == nil:
		return result, nil
	case !errors.Is(err, nodeclient.ErrNotFormed):
		return result, withRecoverHint(err)
	case answered:
		return result, exit.Errorf(exit.Unknown, timeoutHint, "%w: waiting for %s", err, pending)
	case noLearner != nil:
		return result, noLearner
	}
	return result, exit.Errorf(exit.Unavailable, "are the acceptors there? See --acceptors, and paxosctl members",
		"no acceptor accepted the request: waiting for %s", pending)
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
func (p *Cluster) AwaitReads(ctx context.Context) (latest client.Keys, err error) {
	ctx, cancel := context.WithTimeout(ctx, FormTimeout)
	defer cancel()
	if !p.id.IsZero() {
		p.id = paxos.ClusterID{} // the new cluster has a different id
		if err := p.connect(p.Endpoints); err != nil {
			return client.Keys{}, err
		}
	}
	for range sleep.Every(ctx, startPause) {
		shortCtx, stop := context.WithTimeout(ctx, diagnose.AnswerTimeout)
		latest, err = p.Count(shortCtx, client.Prefix(""))
		if KindOf(err) == "not-found" {
			if h, _ := p.Nodes.Health(shortCtx, p.Endpoints[0]); h.Custom && h.Serving != nil && *h.Serving {
				err = nil
			}
		}
		stop()
		if err == nil || errors.Is(err, client.ErrDenied) {
			return latest, err
		}
	}
	return latest, exit.Errorf(exit.Unknown, "paxosctl explain says why",
		"the cluster is made, and does not answer yet: %w", err)
}
