package service

import (
	"reflect"
	"testing"

	"paxos/paxos"
)

// roleConfig returns the configuration that a node with these flags passes to its role. It reads the role's own field,
// because what the node reports would not prove that the role received it.
func roleConfig(t *testing.T, role paxos.RoleName, flags ...string) reflect.Value {
	t.Helper()
	n := buildNode(t, role, flags...)
	roles := map[paxos.RoleName]any{paxos.AcceptorRole: n.Acceptor, paxos.ProposerRole: n.Proposer,
		paxos.LearnerRole: n.Learner, paxos.ClientRole: n.Session}
	return reflect.ValueOf(roles[role]).Elem().FieldByName("cfg")
}

// If these ids repeated, two processes with the same node id, or a node before and after a restart, could mistake each
// other's answers for their own.
func TestRandomIDsDifferBetweenStarts(t *testing.T) {
	random := map[paxos.RoleName][]string{
		paxos.AcceptorRole: {"FreshCluster", "FreshStore", "Run"},
		paxos.ProposerRole: {"Start", "Seed"},
		paxos.LearnerRole:  {"Store", "Question"},
		paxos.ClientRole:   {"Session", "Seed"},
	}
	for _, role := range paxos.Roles() {
		first, second := roleConfig(t, role), roleConfig(t, role)
		for _, field := range random[role] {
			a, b := first.FieldByName(field), second.FieldByName(field)
			if !a.IsValid() || a.IsZero() || b.IsZero() || a.Equal(b) {
				t.Errorf("%s: at two starts %s is %v and %v", role, field, a, b)
			}
		}
	}
}

func TestEachSettingReachesItsRole(t *testing.T) {
	for _, c := range []struct {
		role  paxos.RoleName
		flags []string
		want  map[string]int64
	}{
		{paxos.AcceptorRole, []string{"--truncate-learners", "1"}, map[string]int64{"Snapshots": 1}},
		{paxos.AcceptorRole, []string{"--truncate-learners", "0"}, map[string]int64{"Snapshots": 0}},
		{paxos.ProposerRole, []string{"--tick", "10ms", "--election-timeout", "900ms", "--heartbeat", "70ms", "--window", "9", "--max-value-bytes", "3000000"},
			map[string]int64{"TickMillis": 10, "ElectionTicks": 90, "HeartbeatTicks": 7, "SurveyTicks": 22, "ResendTicks": 20, "Window": 9, "MaxBatchBytes": 3000000}},
		{paxos.LearnerRole, []string{"--tick", "10ms"},
			map[string]int64{"TickMillis": 10, "PullTicks": 10, "FinishTicks": 50, "BeatTicks": 20, "ReportTicks": 100, "ChoreTicks": 10}},
		// FreshTicks: a command must not be sent again once its key may have been forgotten.
		{paxos.ClientRole, []string{"--tick", "10ms"},
			map[string]int64{"SurveyTicks": 10, "ResendTicks": 30, "RetryTicks": 3, "FreshTicks": 500, "AbandonTicks": 60_000, "TouchTicks": 360_000}},
	} {
		cfg := roleConfig(t, c.role, c.flags...)
		for field, want := range c.want {
			got := cfg.FieldByName(field)
			if !got.IsValid() || got.CanInt() && got.Int() != want || got.CanUint() && got.Uint() != uint64(want) {
				t.Errorf("%s with %v: %s is %v, not %d", c.role, c.flags, field, got, want)
			}
		}
	}
}
