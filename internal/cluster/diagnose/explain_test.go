package diagnose

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/base/human"
	"paxos/paxos"
)

// statusWithout returns the status of a cluster with the leader p, the acceptors a, b and c, the learner l and the
// client service u. The nodes whose letters are in silent do not answer.
func statusWithout(silent string) (st Status) {
	roles := map[rune]paxos.RoleName{'p': paxos.ProposerRole, 'l': paxos.LearnerRole, 'u': paxos.ClientRole}
	for _, letter := range "pabclu" {
		n := NodeStatus{Target: Target{ID: paxos.NodeID(letter), Role: cmp.Or(roles[letter], paxos.AcceptorRole)}}
		if !strings.ContainsRune(silent, letter) {
			n.Health = &client.Health{Role: n.Role, Status: "ok", Acceptors: []paxos.NodeID{"a", "b", "c"},
				State: map[string]any{"leading": true, "acceptors_answering": 3 - len(strings.Trim(silent, "plu"))}}
		}
		st.Nodes = append(st.Nodes, n)
	}
	st.FindLeader()
	return st
}

func TestExplainJudgesWritesAndReads(t *testing.T) {
	start := func(_ string, ids []paxos.NodeID) string { return "start " + human.List(ids) }
	for _, c := range []struct {
		silent        string
		writes, reads bool
		command       string
	}{
		{"", true, true, ""},
		{"a", true, true, "start a"},
		{"ab", false, false, "start a, b"},
		{"p", false, true, "start p"},
		{"l", false, false, "start l"},
		{"u", false, false, "start u"},
	} {
		e := Explain(statusWithout(c.silent), Platform{Start: start})
		if e.Writes.Possible != c.writes || e.Reads.Possible != c.reads || e.FirstCommand() != c.command {
			t.Errorf("without %q: %+v, %+v, %+v", c.silent, e.Writes, e.Reads, e.Restore)
		}
		bare := Explain(statusWithout(c.silent), Platform{})
		if bare.Writes != e.Writes || bare.FirstCommand() != "" || len(bare.Restore) != len(e.Restore) {
			t.Errorf("without %q and a platform: %+v, %+v", c.silent, bare.Writes, bare.Restore)
		}
	}
}

func TestExplainNamesHeldProposers(t *testing.T) {
	st := statusWithout("")
	st.Nodes[0].Health.State = map[string]any{"acceptors_answering": 3, "held_ms": "5000"}
	st.Leader = ""
	e := Explain(st, Platform{})
	if text := fmt.Sprint(e.Writes, e.Restore); !strings.Contains(text, "are held") ||
		!strings.Contains(text, "DELETE /hold") {
		t.Errorf("it says %s", text)
	}
}

func TestExplainNamesNodesThatRequireNoCertificate(t *testing.T) {
	st := statusWithout("")
	st.Nodes[5].Health.NeedsCertificate = true
	text := fmt.Sprint(Explain(st, Platform{}).Restore)
	if !strings.Contains(text, "at u, but not at p, a") {
		t.Errorf("it says %s", text)
	}
}

// A learner whose snapshot is older than both histories does not notice the conflict, but cannot catch up either.
func TestExplainDeniesReadsWhileHistoriesConflict(t *testing.T) {
	st := statusWithout("a")
	st.Leader, st.Nodes[0].Health.State = "", map[string]any{"acceptors_answering": 0}
	st.Nodes = append(st.Nodes, NodeStatus{Target: Target{ID: "m", Role: paxos.LearnerRole},
		Health: &client.Health{Role: paxos.LearnerRole, Status: "waiting",
			State: map[string]any{"history_in_doubt": "b has another history than m"}}})
	e := Explain(st, Platform{})
	if e.Reads.Possible || !strings.Contains(fmt.Sprint(e.Reads), "b has another history") {
		t.Errorf("it says %+v", e.Reads)
	}
}
