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

// statusWithSilentNodes returns the status of a cluster with the leader p, the acceptors a, b and c, the learner l and
// the client service u. The nodes whose letters are in silent do not answer.
func statusWithSilentNodes(silent string) (st Status) {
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
		e := Explain(statusWithSilentNodes(c.silent), Platform{Start: start})
		if e.Writes.Possible != c.writes || e.Reads.Possible != c.reads || e.FirstCommand() != c.command {
			t.Errorf("silent nodes %q: writes = %+v, reads = %+v, remedies = %+v; want %v, %v, first command %q",
				c.silent, e.Writes, e.Reads, e.Remedies, c.writes, c.reads, c.command)
		}
		bare := Explain(statusWithSilentNodes(c.silent), Platform{})
		if bare.Writes != e.Writes || bare.FirstCommand() != "" || len(bare.Remedies) != len(e.Remedies) {
			t.Errorf("silent nodes %q, no platform: writes = %+v, remedies = %+v; want the same without commands",
				c.silent, bare.Writes, bare.Remedies)
		}
	}
}

func TestExplainNamesHeldProposers(t *testing.T) {
	st := statusWithSilentNodes("")
	st.Nodes[0].Health.State = map[string]any{"acceptors_answering": 3, "held_ms": "5000"}
	st.Leader = ""
	e := Explain(st, Platform{})
	if text := fmt.Sprint(e.Writes, e.Remedies); !strings.Contains(text, "are held") ||
		!strings.Contains(text, "DELETE /hold") {
		t.Errorf("explanation = %s, want it to name the hold and how to end it", text)
	}
}

func TestExplainNamesNodesThatRequireNoCertificate(t *testing.T) {
	st := statusWithSilentNodes("")
	st.Nodes[5].Health.NeedsCertificate = true
	text := fmt.Sprint(Explain(st, Platform{}).Remedies)
	if !strings.Contains(text, "at u, but not at p, a") {
		t.Errorf("remedies = %s, want them to say that only u requires a certificate", text)
	}
}

// The learner m reports that its log and acceptor b's have diverged. The learner l reports no problem, because its
// snapshot is older than both histories. But l cannot catch up either, so reads must count as impossible.
func TestExplainDeniesReadsWhileHistoriesConflict(t *testing.T) {
	st := statusWithSilentNodes("a")
	st.Leader, st.Nodes[0].Health.State = "", map[string]any{"acceptors_answering": 0}
	st.Nodes = append(st.Nodes, NodeStatus{Target: Target{ID: "m", Role: paxos.LearnerRole},
		Health: &client.Health{Role: paxos.LearnerRole, Status: "waiting",
			State: map[string]any{"history_in_doubt": "b has another history than m"}}})
	e := Explain(st, Platform{})
	if e.Reads.Possible || !strings.Contains(fmt.Sprint(e.Reads), "b has another history") {
		t.Errorf("reads = %+v, want them impossible because of the diverged history", e.Reads)
	}
}
