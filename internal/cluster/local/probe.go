package local

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"paxos/client"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

const (
	// probeTimeout is how long WaitServing waits for a client service in one round.
	probeTimeout = 2500 * time.Millisecond
	// probeServerTimeout is the timeout parameter of each request. It is shorter, so that the service's own error
	// arrives in time.
	probeServerTimeout = 2 * time.Second
)

var probeKey = regexp.MustCompile(`^paxosctl-[A-Z2-7]{26,}$`)

// NewProbeKey returns the name of a key that does not exist. Deleting it tests that writes work.
func NewProbeKey() string { return "paxosctl-" + rand.Text() }

// IsProbeKey reports whether a name has the form that NewProbeKey returns.
func IsProbeKey(name string) bool { return probeKey.MatchString(name) }

// WaitServing waits until each running client service has answered a write and a linearizable read. It is not enough
// that there is a leader and all nodes have joined: a learner may still have much of the log to apply.
func (c *Cluster) WaitServing(ctx context.Context, progress ProgressFunc) error {
	// The write deletes a key that does not exist. That changes nothing, uses no caller's idempotency key, and is
	// accepted even while disks are full.
	path := "/kv/" + NewProbeKey() + "?timeout=" + probeServerTimeout.String()
	var mu sync.Mutex
	answered := map[paxos.NodeID]int{} // how many of the two requests each service has answered
	report := progress.onChange()
	return poll(ctx, roundInterval, func() (bool, string, error) {
		services := c.nodesWithStatus(paxos.ClientRole, Running)
		if len(services) == 0 {
			return false, "", errors.New("no client service is running")
		}
		services = slices.DeleteFunc(services, func(n Node) bool { return answered[n.ID] == 2 })
		pending := c.probeNodesWithin(ctx, probeTimeout, services, func(ctx context.Context, n Node) string {
			mu.Lock()
			done := answered[n.ID]
			mu.Unlock()
			for i, method := range []string{http.MethodDelete, http.MethodGet}[done:] {
				if err := c.probeKeyRequest(ctx, n, method, path); err != nil {
					return fmt.Sprintf("%s to answer a %s (%v)", n.ID, []string{"write", "read"}[done+i], err)
				}
				mu.Lock()
				answered[n.ID]++
				mu.Unlock()
			}
			return ""
		})
		if len(pending) > 0 && ctx.Err() == nil {
			report("a write and a read to be answered")
		}
		return len(pending) == 0, strings.Join(pending, "; "), nil
	})
}

// probeKeyRequest deletes or reads a key that does not exist, and returns nil if the store answered.
func (c *Cluster) probeKeyRequest(ctx context.Context, n Node, method, path string) error {
	err := c.call(ctx, n, httpcall.Request{Method: method, Path: path}, nil, new(any))
	// Without TLS this request has no credential. A refusal for that reason also comes from the store's state, so it
	// counts as an answer.
	if p := (*client.Problem)(nil); errors.As(err, &p) && (p.Kind() == "no-such-key" || p.Kind() == "unauthenticated") {
		return nil
	}
	return err
}

// WhyCannotServe says why the cluster cannot answer writes however long the caller waits: no node of some role runs, or
// too few acceptors can vote. Otherwise it returns "".
func (c *Cluster) WhyCannotServe(ctx context.Context) string {
	for role, name := range map[paxos.RoleName]string{paxos.ProposerRole: "proposer", paxos.LearnerRole: "learner", paxos.ClientRole: "client service"} {
		if len(c.nodesWithStatus(role, Running)) == 0 {
			return "no " + name + " runs"
		}
	}
	var mu sync.Mutex
	// Until an acceptor reports a configuration from the log, assume a majority of the initial acceptors.
	newest := paxos.Seeds{Acceptors: make([]paxos.NodeID, c.opts.Acceptors)}.Unformed()
	acceptors := c.NodesWithRole(paxos.AcceptorRole)
	notVoting := c.probeNodes(ctx, acceptors, func(ctx context.Context, n Node) string {
		h, err := c.Health(ctx, n.ID)
		if err != nil || h.Cluster.IsZero() || h.Status == "mute" || !h.Fit() && h.Configuration != nil {
			return string(n.ID)
		}
		mu.Lock()
		defer mu.Unlock()
		if h.Configuration != nil && h.Configuration.At > newest.At {
			newest = h.Configuration
		}
		return ""
	})
	if voting := len(acceptors) - len(notVoting); voting < int(newest.Write) {
		return fmt.Sprintf("%d of %d acceptors can vote and %d are needed", voting, len(newest.Disks), newest.Write)
	}
	return ""
}

// nodesWithStatus lists the nodes of a role whose processes have the given status.
func (c *Cluster) nodesWithStatus(role paxos.RoleName, status Status) []Node {
	return slices.DeleteFunc(c.NodesWithRole(role), func(n Node) bool { return c.State(n.ID).Status != status })
}
