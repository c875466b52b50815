package members

// initModel is a cluster whose first acceptors a, b and c are replaced by d, e and f; g is its learner. The first
// acceptors are emptied and started anew with their old seeds, and init is asked.
type initModel struct {
	// isolated lets gossip show no node of the cluster. No rule helps then: the seeds look as on their first day.
	isolated bool
	bug      bug
}

const (
	seeds       set = 0b0000111
	initLearner set = 0b1000000
	initNodes   set = 0b1111111
)

type initState struct {
	belongs set // nodes whose disks name the cluster: as members, waiting, or having left
	listed  set
	second  bool // init made a second cluster
}

func (m *initModel) start() initState {
	return initState{belongs: seeds | initLearner, listed: seeds | initLearner}
}

func (m *initModel) steps(s initState, next stepFunc[initState]) {
	for n := range initNodes.members() {
		t := s
		t.belongs ^= only(n)
		switch {
		case !s.belongs.has(n):
			next(chance, t, "%v finds the cluster, and waits", only(n))
		case !s.listed.has(n):
			next(chance, t, "%v starts anew with a blank disk", only(n))
		}
		if t, successor := s, n+seeds.size(); (seeds & s.listed).has(n) && s.belongs.has(successor) {
			t.listed ^= only(n) | only(successor)
			next(chance, t, "%v replaces %v", only(successor), only(n))
		}
	}
	for shown := range (initNodes &^ seeds).subsets() {
		for silent := range shown.subsets() {
			if t := s; (m.isolated || shown&s.belongs != 0) && m.allowsInit(s, shown, silent) {
				t.second = true
				next(chance, t, "init is done: gossip shows the seeds and %v; %v are silent", shown, silent)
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
	return asked&(s.belongs|silent) == 0
}

func (m *initModel) violation(s initState) string {
	if s.second {
		return "there are two clusters"
	}
	return ""
}
