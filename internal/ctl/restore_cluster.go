package ctl

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/snapshot"
	"paxos/kv"
	"paxos/paxos"
)

// restored says which cluster was made of a backup.
type restored struct {
	Cluster  paxos.ClusterID `json:"cluster"`
	Already  bool            `json:"already"` // it was made before, and nothing was changed
	Keys     int             `json:"keys"`
	Revision paxos.Number    `json:"revision"`
	Slot     paxos.Slot      `json:"slot"` // the last one before the new log
	Learners []paxos.NodeID  `json:"learners,omitempty"`
	Millis   paxos.Number    `json:"took_ms"`
}

// make makes a new cluster: learners are given the state, and when enough of them have it
// on their disks, the acceptors form a cluster whose log goes on from there.
func (r *restoring) make(cmd *cobra.Command, b *loaded) error {
	begun := time.Now()
	ctx, p, leave, err := r.reach(cmd)
	if err != nil {
		return err
	}
	defer leave()
	list, err := r.nodes(ctx, p)
	if err != nil {
		return err
	}
	plan, err := planRestore(examine(ctx, p, list).Nodes, b.digest)
	if err != nil {
		return err
	}
	next := b.state.Successor(restoredAt(plan.cluster))
	out := restored{Cluster: plan.cluster, Slot: next.Applied() - 1}
	if !plan.begun {
		if err := r.refuseOlder(ctx, p, plan); err != nil {
			return err
		}
	}
	if len(plan.learners) > 0 {
		if out.Learners, err = r.give(ctx, p, plan, b, next); err != nil {
			return err
		}
	}
	made, err := r.begin(ctx, p, plan, next)
	if err != nil {
		return err
	}
	out.Already = made.Progress == "already"
	r.changes("the cluster %s is made of %s", plan.cluster, b.name)
	latest, err := r.answering(ctx, p)
	if errors.Is(err, client.ErrDenied) {
		r.tell("the cluster has the users of the backup, and needs a login; a root without a password needs TLS")
		all, _ := next.Range(kv.Range{Span: kv.Prefix(""), CountOnly: true}) // the present cannot be compacted
		latest.Count, latest.Revision, err = paxos.Number(all.Count), paxos.Number(next.Revision()), nil
	}
	if err != nil {
		return err
	}
	out.Keys, out.Revision = int(latest.Count), latest.Revision
	out.Millis = paxos.Number(max(time.Since(begun).Milliseconds(), 1))
	return r.print(out, func(row func(...any)) {
		row("CLUSTER", "RESTORED", "KEYS", "REVISION", "SLOT", "TIME")
		row(out.Cluster, map[bool]string{false: "now", true: "before"}[out.Already], out.Keys, out.Revision, out.Slot,
			time.Duration(out.Millis)*time.Millisecond)
	})
}

// refuseOlder finds acceptors that do not know how to begin from a state, before anything
// has changed: an empty question they answer with what is wrong in it.
func (r *restoring) refuseOlder(ctx context.Context, p *place, plan restorePlan) error {
	for _, n := range plan.acceptors {
		soon, cancel := context.WithTimeout(ctx, answerLimit)
		_, err := p.Begin(soon, n.Address, paxos.Begin{})
		cancel()
		switch {
		case lacksEndpoint(err):
			return tooOld(n.ID)
		case err != nil && !errors.Is(err, client.ErrConflict):
			return err
		}
	}
	return nil
}

// lacksEndpoint reports whether a node does not know what it was asked for.
func lacksEndpoint(err error) bool {
	var refused *client.Problem
	return errors.As(err, &refused) &&
		(refused.Status == http.StatusNotFound || refused.Status == http.StatusMethodNotAllowed)
}

func tooOld(id paxos.NodeID) error {
	return failed(ExitConflict, "no cluster was made; start all nodes with this release, and say it again",
		"%s runs a release that cannot restore", id)
}

// give gives the state at once to all learners that the plan names. Those that do not take
// it fetch it from the others, if enough have it.
func (r *restoring) give(ctx context.Context, p *place, plan restorePlan, b *loaded, next *kv.View) ([]paxos.NodeID,
	error) {
	header := snapshot.Header{Cluster: plan.cluster, Config: plan.config.Stamp(), Slot: next.Applied() - 1}
	type answer struct {
		id  paxos.NodeID
		err error
	}
	answers := make(chan answer, len(plan.learners))
	var written atomic.Int64
	over := r.tellGiven(&written, b.bytes*int64(len(plan.learners)))
	defer over()
	for _, n := range plan.learners {
		go func() {
			_, err := p.Install(ctx, n.Address, func(w io.Writer) error {
				_, err := snapshot.Write(sumWriter{w, &written}, header, next)
				return err
			})
			answers <- answer{n.ID, err}
		}()
	}
	var have []paxos.NodeID
	var last error
	for range plan.learners {
		a := <-answers
		switch {
		case a.err == nil:
			have = append(have, a.id)
			r.note("%s has the state", a.id)
			continue
		case lacksEndpoint(a.err):
			a.err = tooOld(a.id)
		}
		sentence, _ := explain(a.err)
		r.note("%s did not take the state: %s", a.id, sentence)
		last = a.err
	}
	slices.Sort(have)
	if held := len(have) + plan.held; held < plan.needed {
		_, hint := explain(last)
		again := "no cluster was made; say it again"
		if plan.begun {
			again = "say it again"
		}
		return nil, failed(max(exitCode(last), ExitError), cmp.Or(hint, again),
			"%d of %d learners have the state, and %d must: %w", held, len(plan.learners)+plan.held, plan.needed, last)
	}
	return have, nil
}

// sumWriter adds up what several writers write.
type sumWriter struct {
	io.Writer
	sum *atomic.Int64
}

// Write implements io.Writer.
func (w sumWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	w.sum.Add(int64(n))
	return n, err
}

// tellGiven says now and then how far it is, where a person looks.
func (r *restoring) tellGiven(written *atomic.Int64, about int64) (over func()) {
	if !isTerminal(r.Err) || r.output == "json" {
		return func() {}
	}
	ended, told := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(told)
		ticker := time.NewTicker(triesLong)
		defer ticker.Stop()
		for {
			select {
			case <-ended:
				return
			case <-ticker.C:
				r.note("the learners were given %s of about %s",
					amount(paxos.Number(written.Load())), amount(paxos.Number(about)))
			}
		}
	}()
	return func() { close(ended); <-told }
}

// begin lets the acceptors form the cluster.
func (r *restoring) begin(ctx context.Context, p *place, plan restorePlan, next *kv.View) (client.Initialised, error) {
	if r.timeout == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, formPatience)
		defer cancel()
	}
	var addresses []string
	for _, n := range plan.acceptors {
		addresses = append(addresses, n.Address)
	}
	ask := paxos.Begin{NewCluster: plan.cluster, NewConfig: plan.config, First: next.Applied(), Time: next.Time()}
	made, err := r.form(ctx, addresses, "start all acceptors; the same command goes on",
		func(ctx context.Context, address string) (client.Initialised, error) {
			return p.Begin(ctx, address, ask)
		})
	if err == nil && made.Cluster != plan.cluster {
		return made, failed(ExitConflict, "somebody else made it meanwhile; "+wayOut,
			"the acceptors belong to cluster %s", made.Cluster)
	}
	return made, err
}

// answering waits until the new cluster answers a read.
func (r *restoring) answering(ctx context.Context, p *place) (client.Keys, error) {
	ctx, cancel := context.WithTimeout(ctx, formPatience)
	defer cancel()
	for {
		soon, stop := context.WithTimeout(ctx, answerLimit)
		latest, err := p.Count(soon, client.Prefix(""))
		stop()
		if err == nil || errors.Is(err, client.ErrDenied) {
			return latest, err
		}
		if ctx.Err() != nil {
			return latest, failed(ExitUnknown, "paxosctl explain says why",
				"the cluster is made, and does not answer yet: %w", err)
		}
	}
}
