package kube

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestMachineIsFourNodesInOnePod(t *testing.T) {
	var sets deploymentList
	var pods podList
	for text, to := range map[string]any{
		`{"items":[{"metadata":{"name":"m","annotations":{"paxos/machines":"2"}},"spec":{"replicas":1}},
			{"metadata":{"name":"other"}}]}`: &sets,
		`{"items":[{"metadata":{"name":"m-1"},
			"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}]}`: &pods,
	} {
		if err := json.Unmarshal([]byte(text), to); err != nil {
			t.Fatal(err)
		}
	}
	nodes := nodesOfMachines(sets.Items, pods.Items)
	if len(nodes) != 8 {
		t.Fatalf("there are %d nodes: %v", len(nodes), nodes)
	}
	got := fmt.Sprintln(nodes[2].Address(), nodes[2].Up(), nodes[7].Address(), nodes[7].State())
	if want := "m-1-acceptor:4000 true m-2-client:6000 scaled to zero\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if remedy := new(Cluster).Remedy(nodes[7]); !strings.HasSuffix(remedy, "scale statefulset m --replicas=2") {
		t.Errorf("the remedy is %q", remedy)
	}
}
