package run

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"paxos/test/bench/counter"
	"paxos/test/bench/load"
	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/peers/members"
	"paxos/test/bench/report"
)

// plan is a compact description of a report.Row: one load, run on our system and on its peers.
type plan struct {
	name, what string
	ours       string // "system protocol"
	peers      string // "system protocol" of each peer, separated by commas; "" for none
	op         load.Op
	peerOp     load.Op // the peers' operation; "" means op
	users      int
	size       int           // bytes of a value; 0 means defaultValueBytes
	keys       int           // number of keys that are written first
	figure     report.Figure // "" stands for report.Rate
	delay      int           // ms between two machines, one way
	pace       int           // puts a second, of a steady load

	// atLeast is the required ratio of our figure to the peer's, and stretch a more ambitious one. If lower is better,
	// they are upper bounds.
	atLeast, stretch float64
}

func (p plan) row() report.Row {
	r := report.Row{Name: p.name, What: p.what, Figure: cmp.Or(p.figure, report.Rate), AtLeast: p.atLeast,
		Stretch: p.stretch}
	for i, side := range strings.Split(p.ours+", "+p.peers, ", ") {
		system, protocol, _ := strings.Cut(side, " ")
		cell := report.Cell{System: system, Protocol: protocol, Op: string(p.op), Users: p.users,
			Size: cmp.Or(p.size, defaultValueBytes), Keys: p.keys, Delay: p.delay, Pace: p.pace}
		if i == 0 {
			r.Ours = cell
		} else if system != "" {
			cell.Op = string(cmp.Or(p.peerOp, p.op))
			r.Peers = append(r.Peers, cell)
		}
	}
	return r
}

const (
	defaultValueBytes = 256 // bytes of a value
	linkDelay         = 5   // ms one way
	fullLoad          = 510 // callers, 170 on each machine
	// failoverUsers is enough users for a write every 5 ms, even if each write waits for a second.
	failoverUsers = 256

	ourMachines   = "paxos" + report.OnMachines + " grpc"
	etcdMachines  = "etcd" + report.OnMachines + " grpc"
	ourREST       = "paxos" + report.OnMachines + " http"
	etcdGateway   = "etcd" + report.OnMachines + " http"
	tunedMachines = "etcd-tuned" + report.OnMachines + " grpc"
)

// smallPlans returns the rows whose store is nearly empty.
func smallPlans() []plan {
	return []plan{
		{name: "put-latency", what: "a put over 5 ms links, at the slowest machine", op: load.Put,
			users: members.Size, delay: linkDelay, figure: report.P50, atLeast: 0.6, stretch: 0.52},
		{name: "put-latency-leader", what: "the same put, against a caller at etcd's leader", op: load.Put,
			users: members.Size, delay: linkDelay, figure: report.LeaderP50, atLeast: 1.1, stretch: 1},
		{name: "get-latency", what: "a get over 5 ms links, at the slowest machine", op: load.Get,
			users: members.Size, delay: linkDelay, figure: report.P50, atLeast: 0.57, stretch: 0.52},
		{name: "put-rate", what: "puts of 510 callers", op: load.Put, users: fullLoad, atLeast: 2},
		{name: "get-rate", what: "gets of 510 callers", op: load.Get, users: fullLoad, atLeast: 1.25},
		{name: "put-cpu", what: "servers' CPU for a put", op: load.Put, users: fullLoad, figure: report.CPUPerOp,
			atLeast: 0.35, stretch: 0.25},
		{name: "conditional-cpu", what: "servers' CPU for a conditional put", op: load.ConditionalPut,
			users: fullLoad, figure: report.CPUPerOp, atLeast: 0.35, stretch: 0.25},
		{name: "get-cpu", what: "servers' CPU for a get", op: load.Get, users: fullLoad, figure: report.CPUPerOp,
			atLeast: 0.75, stretch: 0.5},
		{name: "idle-cpu", what: "servers' CPU when idle", op: idle, users: members.Size, figure: report.IdleCPU,
			atLeast: 1, stretch: 0.5},
		{name: "put-memory", what: "memory during 5,000 puts a second", op: pacedPut, users: fullLoad,
			figure: report.PSS, atLeast: 1.25, stretch: 1},
		{name: "leader-killed", what: "the leader's machine is killed", op: failover, users: failoverUsers,
			peers: tunedMachines, figure: report.Outage, atLeast: 0.3, stretch: 0.1},
		{name: "leader-silent", what: "the leader's machine is silent", op: silence, users: failoverUsers,
			peers: tunedMachines, figure: report.Outage, atLeast: 0.8, stretch: 0.5},
	}
}

// largePlans returns the rows of two large stores. Each store is filled once for all its rows.
func largePlans() (plans []plan) {
	add := func(store plan, rows ...plan) {
		for _, p := range rows {
			p.name, p.what = store.name+"-"+p.name, store.what+": "+p.what
			p.op, p.users, p.keys, p.size = large, etcd.Fillers, store.keys, store.size
			plans = append(plans, p)
		}
	}
	add(plan{name: "values", what: "200,000 × 10 KB", keys: 200_000, size: 10_000},
		plan{name: "start", what: "start after all are killed", figure: report.Start, atLeast: 0.5, stretch: 0.25},
		plan{name: "memory", what: "anonymous memory at a machine", figure: report.Anonymous, atLeast: 0.5,
			stretch: 0.25},
		plan{name: "fill", what: "servers' CPU to fill it", figure: report.FillCPU, atLeast: 1, stretch: 0.7},
		plan{name: "slowest", what: "the slowest write of the fill", figure: report.Slowest, atLeast: 1},
		plan{name: "replace", what: "100,000 conditional puts", figure: report.ReplaceCPU, atLeast: 0.4, stretch: 0.25},
		plan{name: "list", what: "100 pages", figure: report.ListCPU, atLeast: 0.5, stretch: 0.33},
		plan{name: "watchers", what: "1,000 watchers of 200 puts", figure: report.WatchCPU, atLeast: 1, stretch: 0.5},
		plan{name: "written", what: "written at a machine", figure: report.FillWritten, atLeast: 1})
	add(plan{name: "keys", what: "3,000,000 × 256 B", keys: 3_000_000},
		plan{name: "start", what: "start after all are killed", figure: report.Start, atLeast: 0.2, stretch: 0.1},
		plan{name: "memory", what: "anonymous memory at a machine", figure: report.Anonymous, atLeast: 0.7,
			stretch: 0.5},
		plan{name: "fill", what: "servers' CPU to fill it", figure: report.FillCPU},
		plan{name: "page", what: "500 keys with the count of all", figure: report.PageP50},
		plan{name: "written", what: "written at a machine", figure: report.FillWritten, atLeast: 1},
		plan{name: "leases", what: "5,000 leases, renewed five times", figure: report.LeaseCPU, atLeast: 0.8,
			stretch: 0.5})
	return plans
}

// overloadPlans returns the rows with greedy callers or slow links.
func overloadPlans() []plan {
	const writers, bulkBytes = 48, 500_000
	return []plan{
		{name: "overload-listers", what: "p99 of small puts beside 32 callers who list", op: listers, users: 32,
			keys: 200_000, size: 10_000, figure: report.SmallP99, atLeast: 0.05, stretch: 0.02},
		{name: "overload-bulk-rate", what: "100 Mbit/s: 48 callers put 500 KB", op: bulk, users: writers,
			size: bulkBytes, atLeast: 1, stretch: 1.3},
		{name: "overload-bulk-latency", what: "100 Mbit/s: p99 of small puts beside them", op: bulk, users: writers,
			size: bulkBytes, figure: report.SmallP99, atLeast: 0.5, stretch: 0.1},
		{name: "overload-catch-up", what: "10 Mbit/s: a machine catches up 12 MB", op: catchUp, users: 1,
			keys: 240, size: 50_000, figure: report.CatchUp, atLeast: 1, stretch: 0.8},
	}
}

// otherPlans returns the remaining rows, most of which do not use etcd's client.
func otherPlans() []plan {
	return []plan{
		{name: "rest-puts", what: "puts of 510 callers over REST, against etcd's JSON gateway", op: load.Put,
			users: fullLoad, ours: ourREST, peers: etcdGateway, atLeast: 3, stretch: 4},
		{name: "rest-gets", what: "gets of 510 callers over REST, against etcd's JSON gateway", op: load.Get,
			users: fullLoad, ours: ourREST, peers: etcdGateway, atLeast: 3, stretch: 4},
		{name: "counter", what: "a counter of your own, 512 callers, against the best Raft library", op: countOp,
			users: 512, size: len("home"), ours: "paxos/counter anywhere", atLeast: 1.5, stretch: 3,
			peers: "raft/counter leader, dragonboat/counter leader, dragonboat/counter anywhere"},
		{name: "jobs", what: "jobs of a queue on bbolt, 512 callers, against dragonboat", op: countOp,
			users: 512, size: counter.PayloadBytes, ours: "paxos/jobs anywhere", atLeast: 1, stretch: 2,
			peers: "dragonboat/jobs leader, dragonboat/jobs anywhere"},
		{name: "sql", what: "inserts into SQLite, 64 callers, against hashicorp/raft", op: countOp, users: 64,
			size: counter.RowBytes, ours: "paxos/sql anywhere", peers: "raft/sql leader"},
		{name: "sql-single", what: "the same inserts, with one in each of our transactions", op: countOp, users: 64,
			size: counter.RowBytes, ours: "paxos/sql-single anywhere", peers: "raft/sql leader"},
		{name: "endurance", what: fmt.Sprintf("puts for %v and until there are %d: flat, and no elections",
			enduranceTime, enduranceWrites), op: endurance, users: fullLoad, ours: ourMachines},
	}
}

// allRows returns every row, in the order of docs/design/performance.md.
func allRows() (rows []report.Row) {
	for _, p := range slices.Concat(smallPlans(), steadyPlans(), largePlans(), overloadPlans()) {
		p.ours, p.peers = ourMachines, cmp.Or(p.peers, etcdMachines)
		rows = append(rows, p.row())
	}
	for _, p := range slices.Concat(otherPlans(), archivePlans()) {
		rows = append(rows, p.row())
	}
	return rows
}

// selectRows returns the rows whose names match one of the patterns. "all" stands for every row, and "demanded" for the
// rows that have a bound.
func selectRows(patterns string) ([]report.Row, error) {
	all := allRows()
	want := map[string]bool{}
	for p := range strings.SplitSeq(patterns, ",") {
		p = strings.TrimSpace(p)
		found := false
		for _, r := range all {
			ok, err := path.Match(p, r.Name)
			if err != nil {
				return nil, fmt.Errorf("-rows %q: %w", p, err)
			}
			if ok || p == "all" || p == "demanded" && r.AtLeast != 0 {
				want[r.Name], found = true, true
			}
		}
		if !found {
			return nil, fmt.Errorf("-rows: there is no row %q; -list shows them", p)
		}
	}
	return slices.DeleteFunc(all, func(r report.Row) bool { return !want[r.Name] }), nil
}
