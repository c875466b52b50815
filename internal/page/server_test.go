package page

import (
	"testing"

	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

func TestStartOnKubernetesScalesDeploymentsOrTheStatefulSet(t *testing.T) {
	t.Setenv("POD_NAMESPACE", "team-a")
	for want, ids := range map[string][]paxos.NodeID{
		"kubectl -n team-a scale deployment acceptor2 learner1 --replicas=1": {"acceptor2", "learner1"},
		"kubectl -n team-a scale statefulset kv-paxos --replicas=3": {
			"kv-paxos-3-acceptor", "kv-paxos-1-learner"},
		"": {"north-acceptor", "m2-acceptor"}, // not pods of a StatefulSet
	} {
		all := []diagnose.Target{{ID: ids[0]}, {ID: ids[1]}}
		if got := startOnKubernetes(ids, all); got != want {
			t.Errorf("%v: got %q, want %q", ids, got, want)
		}
	}
}
