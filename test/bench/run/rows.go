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

// rowSpec is a compact description of a report.Row, one line of the result table: one load, run on our system and on
// its peers (the systems that it is compared with). A cell is one of these systems under that load.
type rowSpec struct {
	name, description string
	ours              string // "system protocol"
	peers             string // "system protocol" of each peer, separated by commas; "" for none
	op                load.Op
	peerOp            load.Op // the peers' operation; "" means op
	users             int
	size              int           // bytes of a value; 0 means defaultValueBytes
	keys              int           // number of keys that are written first
	figure            report.Figure // the quantity that is compared; "" stands for report.Rate
	delay             int           // ms between two machines, one way
	pace              int           // puts a second, of a steady load

	// bound is the required ratio of our figure to the peer's, and stretch a more ambitious ratio. They are lower
	// bounds for a rate, and upper bounds for all other figures.
	bound, stretch float64
}

func (p rowSpec) row() report.Row {
	r := report.Row{Name: p.name, Description: p.description, Figure: cmp.Or(p.figure, report.Rate), Bound: p.bound,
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
	ourClient     = "paxos" + report.OnMachines + " client"
	ourREST       = "paxos" + report.OnMachines + " http"
	etcdGateway   = "etcd" + report.OnMachines + " http"
	ourSecure     = "paxos" + etcd.Secure + report.OnMachines + " client"
	etcdSecure    = "etcd" + etcd.Secure + report.OnMachines + " grpc"
	tunedMachines = "etcd-tuned" + report.OnMachines + " grpc"
)

// smallStoreRows returns the rows whose store is nearly empty.
func smallStoreRows() []rowSpec {
	return []rowSpec{
		{name: "put-latency", description: "a put over 5 ms links, at the slowest machine", op: load.Put,
			users: members.Size, delay: linkDelay, figure: report.P50, bound: 0.6, stretch: 0.52},
		{name: "put-latency-leader", description: "the same put, against a caller at etcd's leader", op: load.Put,
			users: members.Size, delay: linkDelay, figure: report.LeaderP50, bound: 1.1, stretch: 1},
		{name: "get-latency", description: "a get over 5 ms links, at the slowest machine", op: load.Get,
			users: members.Size, delay: linkDelay, figure: report.P50, bound: 0.57, stretch: 0.52},
		{name: "put-rate", description: "puts of 510 callers", op: load.Put, users: fullLoad, bound: 2},
		{name: "get-rate", description: "gets of 510 callers", op: load.Get, users: fullLoad, bound: 1.25},
		{name: "put-cpu", description: "servers' CPU for a put", op: load.Put, users: fullLoad, figure: report.CPUPerOp,
			bound: 0.35, stretch: 0.25},
		{name: "conditional-cpu", description: "servers' CPU for a conditional put", op: load.ConditionalPut,
			users: fullLoad, figure: report.CPUPerOp, bound: 0.35, stretch: 0.25},
		{name: "get-cpu", description: "servers' CPU for a get", op: load.Get, users: fullLoad, figure: report.CPUPerOp,
			bound: 0.75, stretch: 0.5},
		{name: "idle-cpu", description: "servers' CPU when idle", op: idle, users: members.Size, figure: report.IdleCPU,
			bound: 1, stretch: 0.5},
		{name: "put-memory", description: "memory during 5,000 puts a second", op: pacedPut, users: fullLoad,
			figure: report.PSS, bound: 1.15, stretch: 1},
		{name: "leader-killed", description: "the leader's machine is killed", op: failoverOp, users: failoverUsers,
			peers: tunedMachines, figure: report.Outage, bound: 0.3, stretch: 0.1},
		{name: "leader-silent", description: "the leader's machine is silent", op: silentLeaderOp, users: failoverUsers,
			peers: tunedMachines, figure: report.Outage, bound: 0.8, stretch: 0.5},
	}
}

// largeStoreRows returns the rows of two large stores. Each store is filled once for all its rows.
func largeStoreRows() (specs []rowSpec) {
	add := func(store rowSpec, rows ...rowSpec) {
		for _, p := range rows {
			p.name, p.description = store.name+"-"+p.name, store.description+": "+p.description
			p.op, p.users, p.keys, p.size = largeStoreOp, etcd.Fillers, store.keys, store.size
			specs = append(specs, p)
		}
	}
	add(rowSpec{name: "values", description: "200,000 × 10 KB", keys: 200_000, size: 10_000},
		rowSpec{name: "start", description: "start after all are killed", figure: report.Start, bound: 0.5,
			stretch: 0.25},
		rowSpec{name: "memory", description: "anonymous memory at a machine", figure: report.Anonymous, bound: 0.5,
			stretch: 0.25},
		rowSpec{name: "fill", description: "servers' CPU to fill it", figure: report.FillCPU, bound: 1, stretch: 0.7},
		rowSpec{name: "slowest", description: "the slowest write of the fill", figure: report.Slowest, bound: 1},
		rowSpec{name: "replace", description: "100,000 conditional puts", figure: report.ReplaceCPU, bound: 0.4,
			stretch: 0.25},
		rowSpec{name: "list", description: "100 pages", figure: report.ListCPU, bound: 0.5, stretch: 0.33},
		rowSpec{name: "watchers", description: "1,000 watchers of 200 puts", figure: report.WatchCPU, bound: 1,
			stretch: 0.5},
		rowSpec{name: "written", description: "written at a machine", figure: report.FillWritten, bound: 1})
	add(rowSpec{name: "keys", description: "3,000,000 × 256 B", keys: 3_000_000},
		rowSpec{name: "start", description: "start after all are killed", figure: report.Start, bound: 0.2,
			stretch: 0.1},
		rowSpec{name: "memory", description: "anonymous memory at a machine", figure: report.Anonymous, bound: 0.7,
			stretch: 0.5},
		rowSpec{name: "fill", description: "servers' CPU to fill it", figure: report.FillCPU},
		rowSpec{name: "page", description: "500 keys with the count of all", figure: report.PageP50},
		rowSpec{name: "written", description: "written at a machine", figure: report.FillWritten, bound: 1},
		rowSpec{name: "leases", description: "5,000 leases, renewed five times", figure: report.LeaseCPU, bound: 0.8,
			stretch: 0.5})
	return specs
}

// overloadRows returns the rows with slow links, or with callers that repeat expensive calls.
func overloadRows() []rowSpec {
	const writers, bulkBytes = 48, 500_000
	return []rowSpec{
		{name: "overload-listers", description: "p99 of small puts beside 32 callers who list", op: listersOp,
			users: 32,
			keys:  200_000, size: 10_000, figure: report.SmallP99, bound: 0.05, stretch: 0.02},
		{name: "overload-bulk-rate", description: "100 Mbit/s: 48 callers put 500 KB", op: bulkOp, users: writers,
			size: bulkBytes, bound: 1, stretch: 1.3},
		{name: "overload-bulk-latency", description: "100 Mbit/s: p99 of small puts beside them", op: bulkOp,
			users: writers,
			size:  bulkBytes, figure: report.SmallP99, bound: 0.5, stretch: 0.1},
		{name: "overload-catch-up", description: "10 Mbit/s: a machine catches up 12 MB", op: catchUp, users: 1,
			keys: 240, size: 50_000, figure: report.CatchUp, bound: 1, stretch: 0.8},
	}
}

// otherRows returns the remaining rows, most of which do not use etcd's client.
func otherRows() []rowSpec {
	return []rowSpec{
		{name: "client-puts", description: "puts of 510 callers, each system through its own Go client", op: load.Put,
			users: fullLoad, ours: ourClient, peers: etcdMachines, bound: 5, stretch: 8},
		{name: "client-gets", description: "gets of 510 callers, each system through its own Go client", op: load.Get,
			users: fullLoad, ours: ourClient, peers: etcdMachines, bound: 4, stretch: 8},
		{name: "secure-puts", description: "the same puts, with TLS and users on both sides", op: load.Put,
			users: fullLoad, ours: ourSecure, peers: etcdSecure, bound: 3, stretch: 6},
		{name: "secure-gets", description: "the same gets, with TLS and users on both sides", op: load.Get,
			users: fullLoad, ours: ourSecure, peers: etcdSecure, bound: 3, stretch: 6},
		{name: "quota-puts", description: "the same puts under 1,000 quotas, against none", op: load.Put,
			users: fullLoad, ours: "paxos" + etcd.WithQuotas + report.OnMachines + " client", peers: ourClient},
		{name: "rest-puts", description: "puts of 510 callers over REST, against etcd's JSON gateway", op: load.Put,
			users: fullLoad, ours: ourREST, peers: etcdGateway, bound: 3, stretch: 4},
		{name: "rest-gets", description: "gets of 510 callers over REST, against etcd's JSON gateway", op: load.Get,
			users: fullLoad, ours: ourREST, peers: etcdGateway, bound: 3, stretch: 4},
		{name: "counter", description: "a counter of your own, 512 callers, against the best Raft library", op: countOp,
			users: 512, size: len("home"), ours: "paxos/counter anywhere", bound: 1.5, stretch: 3,
			peers: "raft/counter leader, dragonboat/counter leader, dragonboat/counter anywhere"},
		{name: "counter-reads", description: "linearizable reads of that counter, 512 callers", op: readCountOp,
			users: 512, size: len("home"), ours: "paxos/counter anywhere", bound: 1.5, stretch: 3,
			// At dragonboat's followers, reads are slower than at its leader, and some get no answer under this load.
			peers: "raft/counter leader, dragonboat/counter leader"},
		{name: "jobs", description: "jobs of a queue on bbolt, 512 callers, against dragonboat", op: countOp,
			users: 512, size: counter.PayloadBytes, ours: "paxos/jobs anywhere", bound: 1, stretch: 2,
			peers: "dragonboat/jobs leader, dragonboat/jobs anywhere"},
		{name: "sql", description: "inserts into SQLite, 64 callers, against hashicorp/raft", op: countOp, users: 64,
			size: counter.RowBytes, ours: "paxos/sql anywhere", peers: "raft/sql leader"},
		{name: "sql-single", description: "the same inserts, with one in each of our transactions", op: countOp,
			users: 64,
			size:  counter.RowBytes, ours: "paxos/sql-single anywhere", peers: "raft/sql leader"},
		{name: "endurance", description: fmt.Sprintf("puts for %v and until there are %d: flat, and no elections",
			enduranceTime, enduranceWrites), op: endurance, users: fullLoad, ours: ourMachines},
	}
}

// allRows returns every row, in the order of docs/design/performance.md.
func allRows() (rows []report.Row) {
	for _, p := range slices.Concat(smallStoreRows(), steadyRows(), largeStoreRows(), busyPlans(), overloadRows()) {
		p.ours, p.peers = ourMachines, cmp.Or(p.peers, etcdMachines)
		rows = append(rows, p.row())
	}
	for _, p := range slices.Concat(otherRows(), archiveRows(), sweepPlans()) {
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
			if ok || p == "all" || p == "demanded" && r.Bound != 0 {
				want[r.Name], found = true, true
			}
		}
		if !found {
			return nil, fmt.Errorf("-rows: there is no row %q; -list shows them", p)
		}
	}
	return slices.DeleteFunc(all, func(r report.Row) bool { return !want[r.Name] }), nil
}
