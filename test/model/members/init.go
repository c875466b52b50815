package members

// initModel checks that paxosctl init cannot create a second cluster. A cluster's first acceptors a, b and c, the
// seeds, are replaced by d, e and f; g is its learner. The seeds are then emptied and restarted with their old
// settings, and an operator runs init.
type initModel struct {
	// isolated lets gossip show no node of the cluster. No rule helps then, because the seeds look like a new cluster.
	isolated bool
	bug      bug
}

// A set has one bit for each node, with a as the lowest.
const (
	seeds       set = 0b0000111
	initLearner set = 0b1000000
	initNodes   set = 0b1111111
)

type initState struct {
	inCluster set // nodes whose disks name the cluster: as members, waiting, or having left
	// listed are the cluster's current members.
	listed        set
	secondCluster bool // init made a second cluster
}

func (m *initModel) start() initState {
	return initState{inCluster: seeds | initLearner, listed: seeds | initLearner}
}

// steps lets a node find the cluster, lets a node that is not a member restart with a blank disk, and replaces a seed
// with its successor (a with d, and so on). It also tries init for each set of nodes that gossip may show, and each
// part of that set that may be silent. Unless m.isolated is set, gossip shows at least one node of the cluster.
func (m *initModel) steps(s initState, next stepFunc[initState]) {
	for n := range initNodes.members() {
		t := s
		t.inCluster ^= singleton(n)
		switch {
		case !s.inCluster.has(n):
			next(optional, t, "%v finds the cluster, and waits", singleton(n))
		case !s.listed.has(n):
			next(optional, t, "%v starts anew with a blank disk", singleton(n))
		}
		if t, successor := s, n+seeds.size(); (seeds & s.listed).has(n) && s.inCluster.has(successor) {
			t.listed ^= singleton(n) | singleton(successor)
			next(optional, t, "%v replaces %v", singleton(successor), singleton(n))
		}
	}
	for shown := range (initNodes &^ seeds).subsets() {
		for silent := range shown.subsets() {
			if t := s; (m.isolated || shown&s.inCluster != 0) && m.allowsInit(s, shown, silent) {
				t.secondCluster = true
				next(optional, t, "init is done: gossip shows the seeds and %v; %v are silent", shown, silent)
			}
		}
	}
}

// allowsInit is the rule: the seeds, and all nodes that gossip shows, answer that they belong to no cluster.
func (m *initModel) allowsInit(s initState, shown, silent set) bool {
	asked := seeds | shown
	switch m.bug {
	case initAsksSeedsOnly:
		asked = seeds
	case initAsksAcceptorsOnly:
		asked &^= initLearner
	case initIgnoresSilence:
		asked &^= silent
	}
	return asked&(s.inCluster|silent) == 0
}

func (m *initModel) violation(s initState) string {
	if s.secondCluster {
		return "there are two clusters"
	}
	return ""
}
