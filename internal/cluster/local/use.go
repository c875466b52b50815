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
	"paxos/paxos"
)

// useLimit is how long a client service may take for a write or a read while one
// waits for the cluster to be of use, and useWait what it is told of that.
const (
	useLimit = 2500 * time.Millisecond
	useWait  = 2 * time.Second
)

var probeKey = regexp.MustCompile(`^paxosctl-[A-Z2-7]{26,}$`)

// NewProbeKey returns the name of a key that does not exist. Deleting it tests that writes work.
func NewProbeKey() string { return "paxosctl-" + rand.Text() }

// IsProbeKey reports whether a name has the form that NewProbeKey returns.
func IsProbeKey(name string) bool { return probeKey.MatchString(name) }

// WaitUse waits until each client service that runs has answered a write and a
// linearizable read. Who leads and who has joined says less: a learner may still have
// much of the log to apply.
func (c *Cluster) WaitUse(ctx context.Context, tell Tell) error {
	// No key has this name. To delete nothing is a write that changes nothing, takes
	// nobody's idempotency key, and is let in while disks are full.
	path := "/kv/" + NewProbeKey() + "?timeout=" + useWait.String()
	var mu sync.Mutex
	answered := map[paxos.NodeID]int{} // of the two questions
	say := tell.changes()
	return poll(ctx, askEvery, func() (bool, string, error) {
		services := c.inState(paxos.ClientRole, Running)
		if len(services) == 0 {
			return false, "", errors.New("no client service is running")
		}
		services = slices.DeleteFunc(services, func(n Node) bool { return answered[n.ID] == 2 })
		why := c.askWithin(ctx, useLimit, services, func(ctx context.Context, n Node) string {
			mu.Lock()
			done := answered[n.ID]
			mu.Unlock()
			for i, method := range []string{http.MethodDelete, http.MethodGet}[done:] {
				if err := c.use(ctx, n, method, path); err != nil {
					return fmt.Sprintf("%s to answer a %s (%v)", n.ID, []string{"write", "read"}[done+i], err)
				}
				mu.Lock()
				answered[n.ID]++
				mu.Unlock()
			}
			return ""
		})
		if len(why) > 0 && ctx.Err() == nil {
			say("a write and a read to be answered")
		}
		return len(why) == 0, strings.Join(why, "; "), nil
	})
}

// use deletes or reads a key that is not there.
func (c *Cluster) use(ctx context.Context, n Node, method, path string) error {
	request, err := http.NewRequestWithContext(ctx, method, c.base(n)+path, nil)
	if err != nil {
		return err
	}
	var answer any
	_, err = c.do(request, &answer)
	// Without TLS nothing proves here who asks. That the store needs users is an answer of its state too.
	if p := (*client.Problem)(nil); errors.As(err, &p) && (p.Kind() == "no-such-key" || p.Kind() == "unauthenticated") {
		return nil
	}
	return err
}

// Unable says why no write can be answered, whatever one waits for, "" if it can:
// which nodes of a role, or how many acceptors that may vote, do not run.
func (c *Cluster) Unable(ctx context.Context) string {
	for role, name := range map[paxos.RoleName]string{paxos.ProposerRole: "proposer", paxos.LearnerRole: "learner", paxos.ClientRole: "client service"} {
		if len(c.inState(role, Running)) == 0 {
			return "no " + name + " runs"
		}
	}
	var mu sync.Mutex
	newest := paxos.Seeds{Acceptors: make([]paxos.NodeID, c.opts.Acceptors)}.Unformed()
	acceptors := c.Of(paxos.AcceptorRole)
	without := c.ask(ctx, acceptors, func(ctx context.Context, n Node) string {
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
	if vote := len(acceptors) - len(without); vote < int(newest.Write) {
		return fmt.Sprintf("%d of %d acceptors can vote and %d are needed", vote, len(newest.Disks), newest.Write)
	}
	return ""
}

// inState lists the nodes of a role whose processes are in a state.
func (c *Cluster) inState(role paxos.RoleName, status Status) []Node {
	return slices.DeleteFunc(c.Of(role), func(n Node) bool { return c.State(n.ID).Status != status })
}
