package run

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"paxos/bench/load"
	"paxos/bench/report"
)

// plan is a row in short: what both sides do is the same.
type plan struct {
	name, what string
	ours       string // "system protocol", "paxos http" if it is ""
	peers      string // the same of each, with commas; "" for none
	op         load.Op
	users      int
	size       int           // bytes of a value, usual if it is 0
	figure     report.Figure // report.Rate if it is ""
	delay      int           // ms between two machines, one way

	atLeast, stretch float64
}

func (p plan) row() report.Row {
	r := report.Row{Name: p.name, What: p.what, Figure: cmp.Or(p.figure, report.Rate), AtLeast: p.atLeast,
		Stretch: p.stretch}
	for i, one := range strings.Split(cmp.Or(p.ours, "paxos http")+", "+p.peers, ", ") {
		system, protocol, _ := strings.Cut(one, " ")
		cell := report.Cell{System: system, Protocol: protocol, Op: string(p.op), Users: p.users,
			Size: cmp.Or(p.size, usual), Delay: p.delay}
		if i == 0 {
			r.Ours = cell
		} else if system != "" {
			r.Peers = append(r.Peers, cell)
		}
	}
	return r
}

func rowsOf(plans []plan) (rows []report.Row) {
	for _, p := range plans {
		rows = append(rows, p.row())
	}
	return rows
}

const (
	usual = 256 // bytes of a value
	// durable are the peers that sync before they answer and are in the race for
	// the best.
	durable = "dragonboat http, nats native"
	grpc    = "etcd grpc"
	// probes are enough users for a write every 5 ms, if each waits for a second.
	probes = 256
)

// demanded are the rows that must hold.
func demanded() []report.Row {
	return rowsOf([]plan{
		{name: "puts-rest-512-etcd-rest", what: "puts over REST, 512 clients, against etcd's REST", op: load.Put,
			users: 512, peers: "etcd http", atLeast: 5, stretch: 7},
		{name: "puts-rest-512", what: "puts over REST (ours), 512 clients, against etcd gRPC", op: load.Put,
			users: 512, peers: grpc, atLeast: 3, stretch: 4.5},
		{name: "puts-rest-512-best", what: "puts over REST, 512 clients, against the best durable peer", op: load.Put,
			users: 512, peers: durable, atLeast: 1.2, stretch: 1.8},
		{name: "puts-rest-128-best", what: "puts over REST, 128 clients, against the best durable peer", op: load.Put,
			users: 128, peers: durable, atLeast: 1.2, stretch: 1.8},
		{name: "puts-stream-512-best",
			what: "puts through the Go client's stream, 512 callers, against the best durable peer",
			ours: "paxos stream", op: load.Put, users: 512, peers: durable, atLeast: 3, stretch: 4.5},
		{name: "puts-1-p50", what: "puts, 1 client, p50 against etcd gRPC", op: load.Put, users: 1, peers: grpc,
			figure: report.P50, atLeast: 0.8, stretch: 0.6},
		{name: "puts-512-p99", what: "p99 at 512 clients against etcd gRPC", op: load.Put, users: 512, peers: grpc,
			figure: report.P99, atLeast: 0.5, stretch: 0.3},
		{name: "puts-512-cpu", what: "CPU seconds per 1,000 puts at 512 against etcd gRPC", op: load.Put, users: 512,
			peers: grpc, figure: report.CPU, atLeast: 0.4, stretch: 0.25},
		{name: "gets-512", what: "linearizable gets, 512 clients, against etcd gRPC linearizable", op: load.Get,
			users: 512, peers: grpc, atLeast: 2, stretch: 3},
		{name: "batches-64", what: "batches of 64 puts in one request, 64 clients, against etcd transactions of 64",
			op: load.Batch, users: 64, peers: grpc, atLeast: 3, stretch: 5},
		{name: "failover",
			what: "time without a successful write after the leader's kill -9, against etcd tuned to short heartbeats",
			op:   failover, users: probes, peers: "etcd-tuned grpc-all", figure: report.Outage, atLeast: 1,
			stretch: 0.5},
		{name: "failover-defaults", what: "the same, against etcd at its defaults", op: failover, users: probes,
			peers: "etcd grpc-all", figure: report.Outage, atLeast: 1},
		{name: "learners",
			what: fmt.Sprintf("linearizable gets at the learners, 3 against 1, each held to %g of a core",
				learnerShare),
			ours: "paxos/3-learners learner", op: load.Get, users: 512, peers: "paxos/1-learner learner", atLeast: 2,
			stretch: 2.5},
		{name: "memory", what: "memory of all processes at 10^6 keys of 256 B, against etcd's three", op: memory,
			users: 64, peers: grpc, figure: report.Memory, atLeast: 1, stretch: 0.7},
	})
}

// fastPathPlans compare ours with itself under --fast-path=false.
func fastPathPlans() []plan {
	const ginAlone = "paxos/no-fast-path http"
	return []plan{
		{name: "fast-path-puts", what: "puts over REST, 512 clients, against ours with gin alone", op: load.Put,
			users: 512, peers: ginAlone, atLeast: 1},
		{name: "fast-path-gets", what: "linearizable gets, 512 clients, against ours with gin alone", op: load.Get,
			users: 512, peers: ginAlone, atLeast: 1},
	}
}

// matrix are the rest: one pair each, for information.
func matrix() []report.Row {
	var plans []plan
	add := func(p plan) { plans = append(plans, p) }
	all := "etcd grpc, etcd http, dragonboat http, nats native, rqlite http"
	for _, users := range []int{1, 16, 128, 512} {
		add(plan{name: fmt.Sprintf("all-put-%d", users), what: fmt.Sprintf("puts, %d clients, all systems", users),
			op: load.Put, users: users, peers: all})
		add(plan{name: fmt.Sprintf("all-get-%d", users),
			what: fmt.Sprintf("linearizable gets, %d clients, all systems", users), op: load.Get, users: users,
			peers: all})
	}
	for _, users := range []int{1, 16, 128, 512} {
		for _, op := range []load.Op{load.StaleGet, load.Mixed, load.Incr} {
			add(plan{name: fmt.Sprintf("%s-%d", op, users), what: fmt.Sprintf("%s, %d clients", op, users), op: op,
				users: users, peers: "etcd grpc, dragonboat http"})
		}
		for _, kib := range []int{1, 16} {
			for _, op := range []load.Op{load.Put, load.Get, load.StaleGet, load.Mixed} {
				add(plan{name: fmt.Sprintf("%s-%d-%dk", op, users, kib), what: fmt.Sprintf("%s of %d KiB, %d clients",
					op, kib, users),
					op: op, users: users, size: kib << 10, peers: "etcd grpc, dragonboat http, nats native"})
			}
		}
	}
	done := map[report.Cell]bool{}
	for _, r := range demanded() {
		c := r.Ours
		if c.Protocol = "http"; c.System != "paxos" || done[c] {
			continue // the naive program had neither a stream nor reads of learners
		}
		done[c] = true
		add(plan{name: fmt.Sprintf("before-%s-%d", c.Op, c.Users),
			what: fmt.Sprintf("%s, %d clients, against ours before anything was made faster (%s)",
				c.Op, c.Users, naive),
			op: load.Op(c.Op), users: c.Users, peers: report.Before + " http", figure: r.Figure})
	}
	plans = append(plans, []plan{
		{name: "gets-learner-512", what: "linearizable gets asked of the learners directly, 512 clients",
			ours: "paxos learner", op: load.Get, users: 512, peers: grpc},
		{name: "stream-put-16", what: "puts through the Go client, 16 callers", ours: "paxos stream", op: load.Put,
			users: 16, peers: grpc},
		{name: "log-length", what: "puts at growing lengths of the log, 128 clients", op: logLength, users: 128,
			peers: grpc},
		{name: "snapshots", what: "batches of 64 puts, 64 clients, against ours without snapshots", op: load.Batch,
			users: 64, peers: "paxos/no-snapshots http"},
		{name: "endurance",
			what: fmt.Sprintf("puts for %v and until there are %d, 512 clients: flat, and no elections",
				enduranceFor, longest), op: endurance, users: 512},
	}...)
	for _, watchers := range []int{1, 16, 128, 512} {
		add(plan{name: fmt.Sprintf("watch-%d", watchers),
			what: fmt.Sprintf("%d writes a second to a key that %d watch: how late they are told", watchRate, watchers),
			op:   watch, users: watchers, peers: grpc, figure: report.P50})
	}
	return rowsOf(append(plans, []plan{
		{name: "silence",
			what: "time without a successful write after the leader is stopped, with its connections open",
			op:   silence, users: probes, peers: "etcd-tuned grpc-all, etcd grpc-all, dragonboat http",
			figure: report.Outage},
		{name: "recovery-acceptor", what: "an acceptor is killed and started again under load", op: recoverAcceptor,
			users: 64},
		{name: "recovery-learner", what: "a learner is killed and started again under load", op: recoverLearner,
			users: 64},
		{name: "overload", what: "ten times as many clients as are needed", op: overload, users: 512},
		{name: "backup", what: "puts while one backup after the other is taken of 10^6 keys", op: backup, users: 512},
	}...))
}

// allRows returns every row, the demanded ones first.
func allRows() []report.Row {
	plans := slices.Concat(fastPathPlans(), pagePlans(), securePlans(), etcdPlans(), machinePlans(),
		counterPlans())
	return slices.Concat(demanded(), rowsOf(plans), matrix())
}

// pick gives the rows whose names match one of the patterns, in the order of the
// plan; "demanded" and "all" stand for many.
func pick(patterns string) ([]report.Row, error) {
	all := allRows()
	want := map[string]bool{}
	for p := range strings.SplitSeq(patterns, ",") {
		p = strings.TrimSpace(p)
		found := false
		for i, r := range all {
			ok, err := path.Match(p, r.Name)
			if err != nil {
				return nil, fmt.Errorf("-rows %q: %w", p, err)
			}
			if ok || p == "all" || p == "demanded" && i < len(demanded()) {
				want[r.Name], found = true, true
			}
		}
		if !found {
			return nil, fmt.Errorf("-rows: there is no row %q; -list shows them", p)
		}
	}
	return slices.DeleteFunc(all, func(r report.Row) bool { return !want[r.Name] }), nil
}
