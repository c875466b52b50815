//go:build full

package cluster

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// verdictCase is a set of faults that the web page can cause.
type verdictCase struct {
	// faults are separated by "; ". Each is a verb of verdictTest.inject and its nodes or machines. "leader" stands for
	// the process that led at first. A cut is from all other nodes, unless " from " names them.
	faults string
	// cut is how the remedy names the sides of the cuts, if that is known in advance.
	cut string
}

var verdictsOnNodes = []verdictCase{
	{"cut learner1; cut learner2", "learner1, learner2 and all other nodes"},
	{"cut learner2", "learner2 and all other nodes"},
	{"cut learner1; kill learner2", "learner1 and all other nodes"},
	{"cut learner1; pause learner2", "learner1 and all other nodes"},
	{"cut learner1; kill learner1", "learner1 and all other nodes"},
	{"cut learner1,learner2 from acceptor1,acceptor2", ""},
	{"cut learner1,learner2 from client1,client2", ""},
	{"cut client1", "client1 and all other nodes"},
	{"cut client1; cut client2", "client1, client2 and all other nodes"},
	{"cut acceptor3", "acceptor3 and all other nodes"},
	{"cut acceptor2; cut acceptor3", "acceptor2, acceptor3 and all other nodes"},
	{"cut acceptor1,acceptor2", "acceptor1, acceptor2 and all other nodes"},
	{"cut acceptor2; kill acceptor3", "acceptor2 and all other nodes"},
	{"cut acceptor2; pause acceptor3", "acceptor2 and all other nodes"},
	{"cut leader", ""},
	{"cut leader from acceptor1,acceptor2", ""},
	{"cut leader,acceptor1,learner1,client1", ""},
	{"cut proposer1; cut proposer2; cut proposer3", "proposer1, proposer2, proposer3 and all other nodes"},
	{"cut proposer1,proposer2,proposer3 from acceptor1,acceptor2", ""},
	{"kill leader", ""},
	{"kill proposer1,proposer2,proposer3", ""},
	{"kill acceptor1,acceptor2", ""},
	{"kill learner1,learner2", ""},
	{"kill client2", ""},
	{"pause leader", ""},
	{"pause proposer1,proposer2,proposer3", ""},
	{"pause acceptor1,acceptor2", ""},
	{"pause learner1,learner2", ""},
	{"wipe acceptor1", ""},
	{"wipe acceptor1; cut acceptor2", "acceptor2 and all other nodes"},
	{"hold proposer1,proposer2,proposer3", ""},
	{"hold proposer1,proposer2,proposer3; cut learner1,learner2", "learner1, learner2 and all other nodes"},
	// The put leaves a vote at acceptor1 alone, as a round by hand can.
	{"kill acceptor3; cut leader from acceptor2; put client1; kill proposer1,proposer2,proposer3", ""},
}

var verdictsOnMachines = []verdictCase{
	{"cut m1-learner; cut m2-learner; cut m3-learner", "m1-learner, m2-learner, m3-learner and all other nodes"},
	{"cut m2", "m2 and all other nodes"},
	{"cut leader", ""},
	{"cut m2; cut m3", ""},
	{"cut m2; kill m3", ""},
	{"cut m2; pause m3", ""},
	{"cut m2 from m3", "m2 and m3"},
	{"cut m1-client", "m1-client and all other nodes"},
	{"cut m2-learner", "m2-learner and all other nodes"},
	{"cut m2-acceptor; cut m3-acceptor", "m2-acceptor, m3-acceptor and all other nodes"},
	{"cut m1-proposer; cut m2-proposer; cut m3-proposer", ""},
	{"cut m1-learner; cut m2-learner; kill m3", "m1-learner, m2-learner and all other nodes"},
	{"kill leader", ""},
	{"kill m2,m3", ""},
	{"pause leader", ""},
	{"pause m2,m3", ""},
	{"wipe m3", ""},
	{"hold m1,m2,m3", ""},
}

// TestVerdictsAgreeWithRequests causes the faults of the web page, and compares the verdicts of explain and of the page
// with a put and a get at each client service that runs. The short form tries the first case of each table, and a
// sample of the others.
func TestVerdictsAgreeWithRequests(t *testing.T) {
	for machines, cases := range map[int][]verdictCase{0: verdictsOnNodes, 3: verdictsOnMachines} {
		for _, tc := range slices.Concat(cases[:1], testutil.Sample(t, 2, cases[1:])) {
			t.Run(tc.faults, func(t *testing.T) {
				testcluster.Run(t, testcluster.Options{Machines: machines}, func(t *testing.T, c *testcluster.Cluster) {
					v := &verdictTest{Cluster: c, t: t, leader: c.Leader(), states: map[string]string{}}
					testutil.Must(t, c.With(paxos.ClientRole)[0].Put("k", "v").Err())
					for fault := range strings.SplitSeq(tc.faults, "; ") {
						v.inject(fault)
					}
					c.Sleep(testcluster.SettleTime)
					for _, h := range c.With(paxos.ClientRole) {
						if h.Running() {
							v.check(h, tc.cut)
						}
					}
				})
			})
		}
	}
}

// verdictTest is a cluster under the faults of one verdictCase.
type verdictTest struct {
	*testcluster.Cluster
	t      *testing.T
	leader *testcluster.Host
	cuts   []local.Fault
	states map[string]string // why a host's process does not run
}

// nodes returns the nodes of a list of nodes and machines, or all nodes if the list is empty.
func (v *verdictTest) nodes(list string) (ids []paxos.NodeID) {
	names := strings.Split(list, ",")
	for _, h := range v.Hosts {
		for _, role := range paxos.Roles() {
			id := h.ID(role)
			if h.Has(role) && (list == "" || slices.Contains(names, h.Name) || slices.Contains(names, string(id))) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

func (v *verdictTest) inject(fault string) {
	verb, sides, _ := strings.Cut(strings.ReplaceAll(fault, "leader", v.leader.Name), " ")
	list, from, _ := strings.Cut(sides, " from ")
	if verb == "cut" {
		v.cut(v.nodes(list), v.nodes(from))
		return
	}
	for name := range strings.SplitSeq(list, ",") {
		switch h := v.Host(name); verb {
		case "kill":
			h.Kill()
			v.states[name] = string(local.Stopped)
		case "pause": // to other nodes, a paused process is as silent as a host without power
			h.PowerOff()
			v.states[name] = string(local.Paused)
		case "wipe":
			h.Kill()
			h.Disk = memfs.New()
			h.Start()
		case "hold":
			testutil.Must(v.t, h.Do(paxos.ProposerRole, "POST /hold", "").Err())
		case "put":
			h.Put("k?timeout=50ms", "open")
		default:
			v.t.Fatalf("unknown fault %q", fault)
		}
	}
}

func (v *verdictTest) cut(nodes, from []paxos.NodeID) {
	from = slices.DeleteFunc(from, func(id paxos.NodeID) bool { return slices.Contains(nodes, id) })
	v.cuts = append(v.cuts, local.Fault{Kind: local.Cut, Nodes: nodes, From: from})
	v.CutMessages(func(id paxos.NodeID) (all []paxos.NodeID) {
		for _, f := range v.cuts {
			all = paxos.Union(all, f.CutFrom(id))
		}
		return all
	})
}

// check compares the diagnoses at a client service with its answers.
func (v *verdictTest) check(h *testcluster.Host, cut string) {
	diagnoses := map[string]diagnose.Explanation{"explain": v.explain(h), "the page": v.readPage(h),
		"a local cluster's diagnosis": v.diagnoseAsLocal(h)}
	get, put := h.Get("k").Err(), h.Put("k", "v").Err()
	for name, e := range diagnoses {
		if e.Writes.Possible != (put == nil) {
			v.t.Errorf("at %s, %s says of writes %q, but a put returns %v", h, name, e.Writes.Sentence, put)
		}
		if e.Reads.Possible != (get == nil) {
			v.t.Errorf("at %s, %s says of reads %q, but a get returns %v", h, name, e.Reads.Sentence, get)
		}
		if cut != "" && !strings.Contains(fmt.Sprint(e.Remedies), "ends the cut between "+cut+"}") {
			v.t.Errorf("at %s, %s advises %v, want the end of the cut between %s", h, name, e.Remedies, cut)
		}
		for _, x := range slices.Concat(e.Proposers, e.Acceptors, e.Learners, e.Clients) {
			if x.Health == nil || len(x.Health.CutFrom) < len(v.nodes(""))-1 {
				continue
			}
			if x.Why == "" {
				v.t.Errorf("at %s, %s shows %s as healthy, but it is cut off", h, name, x.ID)
			}
			if x.Role == paxos.AcceptorRole && (e.Quorum.Tolerated > 0 || e.Quorum.Voting == 3) {
				v.t.Errorf("at %s, %s counts on %s, which is cut off: %+v", h, name, x.ID, e.Quorum)
			}
		}
	}
}

func (v *verdictTest) explain(h *testcluster.Host) (e diagnose.Explanation) {
	r := h.Paxosctl("explain", "--output", "json")
	if err := json.NewDecoder(strings.NewReader(r.Out)).Decode(&e); err != nil || e.Writes.Possible != (r.Code == 0) {
		v.t.Fatalf("explain printed no verdict that matches its exit code (%v): %v", err, r)
	}
	return e
}

// readPage returns the first diagnosis that the web page's feed sends.
func (v *verdictTest) readPage(h *testcluster.Host) diagnose.Explanation {
	response, err := v.HTTP.Get(h.URL(testcluster.Port(paxos.ClientRole)) + "/ui/api/feed")
	testutil.Must(v.t, err)
	defer response.Body.Close()
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadBytes('\n')
		testutil.Must(v.t, err)
		var update struct{ Diagnosis *diagnose.Explanation }
		if data, ok := bytes.CutPrefix(line, []byte("data: ")); ok {
			if testutil.Must(v.t, json.Unmarshal(data, &update)); update.Diagnosis != nil {
				return *update.Diagnosis
			}
		}
	}
}

// diagnoseAsLocal returns the diagnosis of a local cluster's page, which knows why a process is silent.
func (v *verdictTest) diagnoseAsLocal(h *testcluster.Host) diagnose.Explanation {
	var targets []diagnose.Target
	for _, host := range v.Hosts {
		for _, role := range paxos.Roles() {
			if host.Has(role) {
				targets = append(targets,
					diagnose.Target{ID: host.ID(role), Role: role, Address: host.Address(testcluster.Port(role))})
			}
		}
	}
	state := func(id paxos.NodeID) string { return v.states[v.Host(string(id)).Name] }
	st := diagnose.Examine(targets, func(t diagnose.Target) diagnose.NodeStatus {
		if state(t.ID) != "" {
			return diagnose.NodeStatus{Target: t, Problem: state(t.ID)}
		}
		health, err := v.Host(string(t.ID)).Health(t.Role)
		return diagnose.StatusOf(t, health, err)
	})
	return diagnose.Explain(st, diagnose.Platform{State: state, Local: true,
		Restart:   func([]paxos.NodeID) string { return "" },
		Endpoints: []string{h.Address(testcluster.Port(paxos.ClientRole))}})
}
