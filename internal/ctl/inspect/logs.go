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
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

type logsCmd struct {
	*cli.Env
	follow bool
	kinds  []string
	since  time.Duration
	limit  int
	roles  []string
	values bool

	labeler *labeler   // nil without --values
	noteMu  sync.Mutex // serializes the notes of the followNode goroutines
}

// maxEvents is the most events that one request asks a node for.
const maxEvents = 10000

func Logs(env *cli.Env) *cobra.Command {
	l := &logsCmd{Env: env}
	cmd := &cobra.Command{
		Use: "logs [NODE...]", Short: "Shows the protocol events of nodes, ordered by their clocks.",
		Long: `--follow also finds nodes that start later, and says when a node falls silent, is back or has restarted.
-o json prints one object on each line. --values ends an event about one slot with its value, if you
may read it and an acceptor still has it. It looks up at most the newest 256 slots at a time.`,
		Example: "  paxosctl logs --limit 20\n  paxosctl logs --follow --kind prepare,promise,elected\n  paxosctl logs proposer1 proposer2 --since 10s -o json",
	}
	cmd.Flags().BoolVarP(&l.follow, "follow", "f", false, "keep showing new events")
	cmd.Flags().StringSliceVar(&l.kinds, "kind", nil, "only events of these kinds, such as prepare,accept,chosen")
	cmd.Flags().DurationVar(&l.since, "since", 0, "maximum age of events, such as 10s or 5m")
	cmd.Flags().IntVar(&l.limit, "limit", 100, "maximum past events of each node, 0 to 10000")
	cmd.Flags().StringSliceVar(&l.roles, "role", nil, "only nodes of these roles, such as proposer,acceptor")
	cmd.Flags().BoolVar(&l.values, "values", false, "show the values that are voted on")
	env.ProposersFlag(cmd)
	env.AcceptorsFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.ValidArgsFunction = env.CompleteNodes(false)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if l.limit < 0 || l.limit > maxEvents {
			return exit.Usagef("--limit %d is not between 0 and %d", l.limit, maxEvents)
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
		for _, role := range l.roles {
			if !slices.Contains(paxos.Roles(), paxos.RoleName(role)) {
				return exit.Usagef("--role %q is not proposer, acceptor, learner or client", role)
			}
		}
		if cmd.Flags().Changed("since") && !cmd.Flags().Changed("limit") {
			l.limit = maxEvents
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) (err error) {
			if l.values {
				l.labeler = &labeler{note: l.note, cluster: p}
			}
			if l.follow {
				return l.followAll(ctx, p, args)
			}
			return l.showPast(ctx, p, args)
		})
	}
	return cmd
}

func (l *logsCmd) selectNodes(ctx context.Context, p *cli.Cluster, args []string) ([]diagnose.Target, error) {
	all, err := l.Nodes(ctx, p)
	if len(l.roles) > 0 {
		all = slices.DeleteFunc(all, func(t diagnose.Target) bool { return !slices.Contains(l.roles, string(t.Role)) })
	}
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

func (l *logsCmd) query() nodeclient.Events {
	return nodeclient.Events{Limit: max(l.limit, 1), Kinds: l.kinds}
}

// isRecentEnough reports whether an event passes --since, by the node's timestamp.
func (l *logsCmd) isRecentEnough(e client.Event, now time.Time) bool {
	if l.since == 0 {
		return true
	}
	at, err := time.Parse(time.RFC3339Nano, e.Time)
	return err != nil || now.Sub(at) <= l.since
}

func (l *logsCmd) showPast(ctx context.Context, p *cli.Cluster, args []string) error {
	list, err := l.selectNodes(ctx, p, args)
	if err != nil {
		return err
	}
	var events []client.Event
	silent, last := 0, error(nil)
	now := time.Now()
	for _, t := range list {
		log, err := p.Nodes.Events(ctx, t.Address, l.query())
		if err != nil {
			l.noteSilence(p, t.ID, err)
			silent, last = silent+1, err
			continue
		}
		for _, e := range log.Events {
			if l.limit > 0 && l.isRecentEnough(e, now) {
				events = append(events, e)
			}
		}
	}
	if silent == len(list) && last != nil {
		return last
	}
	slices.SortStableFunc(events, compareEvents)
	return l.writeAll(ctx, events)
}

// noteSilence prints why a node does not answer. What the platform knows is preferred to the request's error.
func (l *logsCmd) noteSilence(p *cli.Cluster, id paxos.NodeID, err error) {
	l.note("%s does not answer: %s", id, cmp.Or(p.WhySilent(id), cli.Sentence(err)))
}

func (l *logsCmd) note(format string, args ...any) {
	l.noteMu.Lock()
	defer l.noteMu.Unlock()
	l.Note(format, args...)
}

// hasValue reports whether an event is about the value of one slot. For an accept or a learn, e.Count is the number of
// slots.
func hasValue(e client.Event) bool {
	switch e.Kind {
	case "chosen", "applied":
		return true
	case "accept", "accepted", "learn":
		return e.Count == 1
	}
	return false
}

func (l *logsCmd) writeAll(ctx context.Context, events []client.Event) error {
	var labels map[voteKey]string
	if l.labeler != nil {
		var slots []paxos.Slot
		for _, e := range events {
			if hasValue(e) {
				slots = append(slots, e.Slot)
			}
		}
		labels = l.labeler.labels(ctx, slots)
	}
	for _, e := range events {
		value := ""
		if hasValue(e) {
			value = labels[voteKey{e.Slot, e.Ballot}]
		}
		if err := l.write(e, value); err != nil {
			return err
		}
	}
	return nil
}

func compareEvents(a, b client.Event) int {
	return cmp.Or(strings.Compare(a.Time, b.Time), strings.Compare(string(a.Node), string(b.Node)), cmp.Compare(a.Number, b.Number))
}

func (l *logsCmd) write(e client.Event, value string) error {
	if l.IsJSON() {
		return cli.WriteJSON(l.Out, struct {
			client.Event
			Value string `json:"value,omitempty"`
		}{e, value}, "")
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
	if value != "" {
		fmt.Fprintf(&b, " value: %s", value)
	}
	_, err := fmt.Fprintln(l.Out, strings.TrimRight(b.String(), " "))
	return err
}

const (
	// discoverInterval is how often --follow looks for new nodes and changed addresses.
	discoverInterval = 2 * time.Second
	// RetryInterval is how often --follow reconnects to a node.
	RetryInterval = 300 * time.Millisecond
)

// followAll starts a followNode goroutine for each node that it discovers, and prints their merged events.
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
		merge(events, ticker.C, func(batch []client.Event) error {
			err := l.writeAll(ctx, batch)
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
				if address := addresses[t.ID]; address != nil {
					address.set(t.Address)
					continue
				}
				address := &nodeAddress{address: t.Address}
				addresses[t.ID] = address
				group.Go(func() { l.followNode(ctx, p, t.ID, address, events) })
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
			return nil // Ctrl-C and --timeout are the normal ways to stop following
		}
		return context.Cause(ctx)
	}
}

// nodeAddress holds a node's current address, which discovery may change while the node is followed.
type nodeAddress struct {
	mu      sync.Mutex
	address string
}

func (c *nodeAddress) set(a string) { c.mu.Lock(); c.address = a; c.mu.Unlock() }

func (c *nodeAddress) get() string { c.mu.Lock(); defer c.mu.Unlock(); return c.address }

// followNode sends the events of one node to events until ctx ends, and reconnects whenever the stream breaks. It
// prints a note when the node falls silent, is back, or has restarted. Event numbers start at 1 again after a restart.
func (l *logsCmd) followNode(ctx context.Context, p *cli.Cluster, id paxos.NodeID, address *nodeAddress,
	events chan<- client.Event) {
	ticker := time.NewTicker(RetryInterval)
	defer ticker.Stop()
	query, knownStart, isSilent := l.query(), "", false
	for ctx.Err() == nil {
		start, last, err := newestEvent(ctx, p, id, address.get())
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && !isSilent:
			l.noteSilence(p, id, err)
		case err == nil && knownStart != "" && knownStart != start:
			l.note("%s has restarted", id)
			query.Since, query.FromStart, query.Limit = 0, true, maxEvents
		case err == nil && isSilent:
			l.note("%s is back", id)
		}
		if isSilent = err != nil; !isSilent {
			if knownStart == "" && l.limit == 0 {
				query.Since, query.FromStart, query.Limit = last, true, maxEvents
			}
			knownStart = start
			for e, err := range p.Nodes.Follow(ctx, address.get(), query) {
				if err != nil {
					break
				}
				query.Since, query.Limit = uint64(e.Number), maxEvents
				if l.isRecentEnough(e, time.Now()) {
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

// newestEvent returns the start id of the process at address, which changes with each restart, and the number of its
// newest event.
func newestEvent(ctx context.Context, p *cli.Cluster, id paxos.NodeID, address string) (string, uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, p.AnswerTimeout())
	defer cancel()
	log, err := p.Nodes.Events(ctx, address, nodeclient.Events{Limit: 1})
	if err == nil && log.Node != id {
		err = fmt.Errorf("%s answers there", log.Node)
	}
	return log.Start, uint64(log.Last), err
}
