package testcluster

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/ctl"
	"paxos/paxos"
	"paxos/test/support/authority"
)

// Result is the exit code and the output of a run of paxosctl.
type Result struct {
	Code     int
	Out, Err string
}

func (r Result) String() string {
	return fmt.Sprintf("exit code %d\nstdout: %s\nstderr: %s", r.Code, r.Out, r.Err)
}

// Paxosctl runs a command on the test's host. Its endpoints are all client services, unless
// args have --endpoints. With TLS it has an operator's certificate.
func (c *Cluster) Paxosctl(args ...string) Result {
	return c.PaxosctlUntil(c.t.Context(), args...)
}

// PaxosctlUntil is like Paxosctl. The end of ctx interrupts the command, as SIGTERM does.
func (c *Cluster) PaxosctlUntil(ctx context.Context, args ...string) Result {
	return c.PreparePaxosctl(args...)(ctx)
}

// PreparePaxosctl returns a function like PaxosctlUntil, which another goroutine may call while the hosts change.
func (c *Cluster) PreparePaxosctl(args ...string) func(context.Context) Result {
	return c.PrepareWithClock(0, args...)
}

// PrepareWithClock is like PreparePaxosctl, on a host whose clock is ahead by the given duration.
func (c *Cluster) PrepareWithClock(ahead time.Duration, args ...string) func(context.Context) Result {
	return c.paxosctl(UserIP, c.With(paxos.ClientRole), ahead, args)
}

// Paxosctl is like Cluster.Paxosctl, but runs on this host, with only its client service as the endpoint.
func (h *Host) Paxosctl(args ...string) Result {
	return h.cluster.paxosctl(h.IP, []*Host{h}, 0, args)(h.cluster.t.Context())
}

// paxosctl returns a function that runs a command at the address from. It adds the flags for the endpoints and TLS,
// unless the command needs nothing but its files.
func (c *Cluster) paxosctl(from netip.Addr, endpoints []*Host, clockAhead time.Duration,
	args []string) func(context.Context) Result {
	var flags []string
	readsFiles := args[0] == "logout" || len(args) > 1 && args[0] == "backup" &&
		slices.Contains([]string{"show", "verify"}, args[1])
	hasEndpoints := slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--endpoints") })
	if !readsFiles && !hasEndpoints {
		for _, h := range endpoints {
			flags = append(flags, "--endpoints", h.Address(Port(paxos.ClientRole)))
		}
	}
	if !readsFiles && c.Authority != nil {
		dir := c.t.TempDir()
		c.Authority.Write(c.t, dir, c.Authority.Operator(c.t, "operator"))
		for pair := range slices.Chunk(authority.Flags(dir), 2) {
			if strings.HasPrefix(pair[0], "--tls-") {
				flags = append(flags, pair...)
			}
		}
	}
	end := slices.Index(args, "--")
	if end < 0 {
		end = len(args)
	}
	return func(ctx context.Context) Result {
		process := c.Net.Start(from)
		defer process.Kill()
		var out, errs syncBuffer
		code := ctl.Run(ctx, slices.Concat([]string{"paxosctl"}, args[:end], flags, args[end:]),
			ctl.Streams{In: strings.NewReader(""), Out: &out, Err: &errs, Network: network.New(process),
				Now: func() time.Time { return time.Now().Add(clockAhead) }})
		return Result{code, out.String(), errs.String()}
	}
}
