package ctl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/paxos"
)

func (a *app) initialise() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use: "init", Short: "Initialises the cluster, once and for ever.", Args: exactly(),
		Long: `Initialises the cluster, once and for ever: all configured acceptors and learners must answer, and
their disks be empty. A learner that does not answer may have the only copy of an earlier cluster's
state (exit code 5); paxosctl recover makes a cluster of such a state.

On a cluster that is initialised it changes nothing and says which one it is. A local cluster needs
it only when "local up" was stopped before it was done.`,
		Example: "  paxosctl init\n  paxosctl init --acceptors 10.0.0.11:4001,10.0.0.12:4001 --timeout 1m",
	}
	a.acceptorsFlag(cmd)
	a.remoteFlags(cmd)
	cmd.Flags().Lookup("timeout").Usage = "how long to wait (default: 30s)"
	cmd.Flags().BoolVar(&force, "force", false, "initialise although learners do not answer, because they never ran")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		p, err := a.find(cmd.Context())
		if err != nil {
			return err
		}
		defer p.Close()
		if a.timeout == 0 {
			a.timeout = formPatience
		}
		ctx, cancel := a.context(cmd)
		defer cancel()
		list, err := a.ofRole(ctx, p, paxos.AcceptorRole)
		if err != nil {
			return err
		}
		ask := p.Initialise
		if force {
			ask = p.ForceInitialise
		}
		made, err := a.form(ctx, list, "it goes on by itself as acceptors answer; paxosctl init tells", ask)
		if err != nil {
			return err
		}
		a.changes("the cluster %s is initialised", made.Cluster)
		if made.Progress == "done" {
			a.awaitVersion(ctx, p)
		}
		return a.print(made, func(row func(...any)) {
			row("CLUSTER", "INITIALISED")
			row(made.Cluster, map[string]string{"done": "now", "already": "before"}[made.Progress])
		})
	}
	return cmd
}

// awaitVersion waits a moment for a new cluster to take the newest version. Once something is stored, that would have
// to wait for --raise-after, and until then no disk heals.
func (a *app) awaitVersion(ctx context.Context, p *place) {
	ctx, cancel := context.WithTimeout(ctx, 2*answerLimit)
	defer cancel()
	learners, _ := a.ofRole(ctx, p, paxos.LearnerRole) // init may know of the acceptors alone
	ticker := time.NewTicker(changeLookEvery)
	defer ticker.Stop()
	for slices.ContainsFunc(learners, func(address string) bool {
		h, err := p.Health(ctx, address)
		return err == nil && h.ClusterVersion != nil && h.ClusterVersion.Next != 0
	}) {
		<-ticker.C
	}
}

const (
	// formPatience is how long the acceptors may take to form a cluster.
	formPatience = 30 * time.Second
	// learnerPatience is how long they may take to find learners that have just started.
	learnerPatience = 10 * time.Second
)

// form asks the acceptors in turn until the cluster is made; later says what to do when
// that takes longer.
func (a *app) form(ctx context.Context, acceptors []string, later string,
	ask func(context.Context, string) (client.Initialised, error)) (client.Initialised, error) {
	if len(acceptors) == 0 {
		return client.Initialised{}, failed(ExitUnavailable, "name some with --acceptors", "no acceptor is known")
	}
	ticker := time.NewTicker(200 * time.Millisecond)
	defer ticker.Stop()
	last, heard, begun := "", false, time.Now()
	var noLearner error // the last refusal for a learner that does not answer
	for turn := 0; ; turn++ {
		pending := "the acceptors to form the cluster"
		one, cancel := context.WithTimeout(ctx, 2*time.Second)
		made, err := ask(one, acceptors[turn%len(acceptors)])
		cancel()
		if p, ok := errors.AsType[*client.Problem](err); ok && p.Kind() == "no-learner" {
			sentence, hint := explain(err)
			if noLearner = failed(ExitUnavailable, hint, "%s", sentence); time.Since(begun) > learnerPatience {
				return made, noLearner
			}
		}
		switch {
		case errors.Is(err, client.ErrConflict), errors.Is(err, client.ErrBadRequest), errors.Is(err, client.ErrNotFound):
			return made, withRecoverHint(err)
		case err != nil:
			sentence, _ := explain(err)
			pending += " (" + sentence + ")"
		case made.Progress != "forming":
			return made, nil
		default:
			heard = true
			if len(made.Waiting) > 0 {
				pending = fmt.Sprintf("%s to answer", joined(made.Waiting))
			}
		}
		if pending != last {
			a.note("waiting for %s", pending)
			last = pending
		}
		select {
		case <-ctx.Done():
			if !heard && noLearner != nil {
				return made, noLearner
			}
			if !heard {
				return made, failed(ExitUnavailable, "are the acceptors there? See --acceptors, and paxosctl members", "no acceptor took it: waiting for %s", pending)
			}
			return made, failed(ExitUnknown, later, "the cluster is not formed yet: waiting for %s", pending)
		case <-ticker.C:
		}
	}
}

// withRecoverHint adds the way out to the refusal of a blank acceptor that has heard of a cluster.
func withRecoverHint(err error) error {
	if sentence, hint := explain(err); hint == "" && strings.Contains(sentence, "and there is a cluster") {
		return (&failure{code: ExitConflict, err: errors.New(sentence), hint: "nothing was changed; if a quorum of " +
			"that cluster's disks is lost, paxosctl recover makes a new one of what its learners have"}).because(err)
	}
	return err
}

func joined(ids []paxos.NodeID) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = string(id)
	}
	return strings.Join(texts, ", ")
}
