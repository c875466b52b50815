package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

type logsCmd struct {
	*cli.Env
	follow bool
	kinds  []string
	since  time.Duration
	limit  int
}

const maxEvents = 10000

func Logs(env *cli.Env) *cobra.Command {
	l := &logsCmd{Env: env}
	cmd := &cobra.Command{
		Use: "logs [NODE...]", Short: "Shows the protocol events of nodes, ordered by their clocks.",
		Long:    `--follow also finds nodes that start later. -o json prints one object on each line.`,
		Example: "  paxosctl logs --limit 20\n  paxosctl logs --follow --kind prepare,promise,elected\n  paxosctl logs proposer1 proposer2 --since 10s -o json",
	}
	cmd.Flags().BoolVarP(&l.follow, "follow", "f", false, "keep showing new events")
	cmd.Flags().StringSliceVar(&l.kinds, "kind", nil, "only events of these kinds, such as prepare,accept,chosen")
	cmd.Flags().DurationVar(&l.since, "since", 0, "maximum age of events, such as 10s or 5m")
	cmd.Flags().IntVar(&l.limit, "limit", 100, "maximum past events of each node, 1 to 10000")
	env.ProposersFlag(cmd)
	env.AcceptorsFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.ValidArgsFunction = env.CompleteNodes(false)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if l.limit < 1 || l.limit > maxEvents {
			return exit.Usagef("--limit %d is not between 1 and %d", l.limit, maxEvents)
		}
		if l.since < 0 {
			return exit.Usagef("--since %v is negative", l.since)
		}
		for _, k := range l.kinds {
			var kind paxos.EventKind
			if err := kind.UnmarshalText([]byte(k)); err != nil {
				return exit.Usagef("--kind: %w", err)
			}
		}
		if cmd.Flags().Changed("since") && !cmd.Flags().Changed("limit") {
			l.limit = maxEvents
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			if l.follow {
				return l.followAll(ctx, p, args)
			}
			return l.once(ctx, p, args)
		})
	}
	return cmd
}

func (l *logsCmd) selectNodes(ctx context.Context, p *cli.Cluster, args []string) ([]diagnose.Target, error) {
	all, err := l.Nodes(ctx, p)
	if err != nil || len(args) == 0 {
		return all, err
	}
	var list []diagnose.Target
	for _, arg := range args {
		i := slices.IndexFunc(all, func(t diagnose.Target) bool { return string(t.ID) == arg })
		if i < 0 {
			return nil, exit.Errorf(exit.NotFound, "paxosctl members lists the nodes", "there is no node %q", arg)
		}
		list = append(list, all[i])
	}
	return list, nil
}

func (l *logsCmd) query() client.Events { return client.Events{Limit: l.limit, Kinds: l.kinds} }

// wanted applies --since, by the node's clock.
func (l *logsCmd) wanted(e client.Event, now time.Time) bool {
	if l.since == 0 {
		return true
	}
	at, err := time.Parse(time.RFC3339Nano, e.Time)
	return err != nil || now.Sub(at) <= l.since
}

func (l *logsCmd) once(ctx context.Context, p *cli.Cluster, args []string) error {
	list, err := l.selectNodes(ctx, p, args)
	if err != nil {
		return err
	}
	var events []client.Event
	silent, last := 0, error(nil)
	now := time.Now()
	for _, t := range list {
		log, err := p.Events(ctx, t.Address, l.query())
		if err != nil {
			l.Note("%s does not answer: %s", t.ID, cli.Sentence(err))
			silent, last = silent+1, err
			continue
		}
		for _, e := range log.Events {
			if l.wanted(e, now) {
				events = append(events, e)
			}
		}
	}
	if silent == len(list) && last != nil {
		return last
	}
	slices.SortStableFunc(events, earlier)
	for _, e := range events {
		if err := l.write(e); err != nil {
			return err
		}
	}
	return nil
}

func earlier(a, b client.Event) int {
	return cmp.Or(strings.Compare(a.Time, b.Time), strings.Compare(string(a.Node), string(b.Node)), cmp.Compare(a.Number, b.Number))
}

func (l *logsCmd) write(e client.Event) error {
	if l.Format == "json" {
		return l.PrintJSON(e, "")
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s  %-10s %-12s", e.Time, e.Node, e.Kind)
	if e.Peer != "" {
		fmt.Fprintf(&b, " peer=%s", e.Peer)
	}
	if e.Ballot != "" {
		fmt.Fprintf(&b, " ballot=%s", e.Ballot)
	}
	if e.Slot != 0 {
		fmt.Fprintf(&b, " slot=%d", e.Slot)
	}
	if e.Count != 0 {
		fmt.Fprintf(&b, " count=%d", e.Count)
	}
	if e.Reason != "" {
		fmt.Fprintf(&b, " reason=%s", e.Reason)
	}
	_, err := fmt.Fprintln(l.Out, strings.TrimRight(b.String(), " "))
	return err
}

const (
	discoverInterval = 2 * time.Second
	RetryInterval    = 300 * time.Millisecond
)

func (l *logsCmd) followAll(ctx context.Context, p *cli.Cluster, args []string) error {
	if _, err := l.selectNodes(ctx, p, args); err != nil {
		return err
	}
	outer := ctx
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var group sync.WaitGroup
	events, merged := make(chan client.Event), make(chan struct{})
	go func() {
		defer close(merged)
		ticker := time.NewTicker(mergeWindow / 8)
		defer ticker.Stop()
		merge(events, ticker.C, func(e client.Event) error {
			err := l.write(e)
			if err != nil {
				cancel(err)
			}
			return err
		})
	}()
	addresses := map[paxos.NodeID]*nodeAddress{}
	for tick := time.NewTicker(discoverInterval); ; {
		list, err := l.selectNodes(ctx, p, args)
		if err == nil {
			for _, t := range list {
				if at := addresses[t.ID]; at != nil {
					at.set(t.Address)
					continue
				}
				at := &nodeAddress{address: t.Address}
				addresses[t.ID] = at
				group.Go(func() { l.followNode(ctx, p, t.ID, at, events) })
			}
		}
		select {
		case <-tick.C:
			continue
		case <-ctx.Done():
		}
		tick.Stop()
		group.Wait()
		close(events)
		<-merged
		if outer.Err() != nil {
			return nil // Ctrl-C, or --timeout, is how following ends
		}
		return context.Cause(ctx)
	}
}

type nodeAddress struct {
	mu      sync.Mutex
	address string
}

func (c *nodeAddress) set(a string) { c.mu.Lock(); c.address = a; c.mu.Unlock() }

func (c *nodeAddress) get() string { c.mu.Lock(); defer c.mu.Unlock(); return c.address }

// followNode follows a node until ctx ends. Event numbers start at 1 again after a restart.
func (l *logsCmd) followNode(ctx context.Context, p *cli.Cluster, id paxos.NodeID, at *nodeAddress,
	events chan<- client.Event) {
	ticker := time.NewTicker(RetryInterval)
	defer ticker.Stop()
	which, run := l.query(), ""
	for ctx.Err() == nil {
		if h, err := p.Health(ctx, at.get()); err == nil && h.Node == id {
			if run != "" && run != h.Start {
				which.Since, which.FromStart = 0, true
			}
			run = h.Start
			for e, err := range p.Follow(ctx, at.get(), which) {
				if err != nil {
					break
				}
				which.Since = uint64(e.Number)
				if l.wanted(e, time.Now()) {
					events <- e
				}
			}
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}
