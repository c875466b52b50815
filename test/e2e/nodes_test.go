//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"paxos/client"
	"paxos/paxos"
)

// nodeIDs are the nodes, which are also the names of their Deployments and Services.
var nodeIDs = []paxos.NodeID{"proposer1", "proposer2", "proposer3", "acceptor1", "acceptor2", "acceptor3", "learner1",
	"learner2", "client1", "client2"}

// nodesOf returns the nodes of a role.
func nodesOf(role paxos.RoleName) []paxos.NodeID {
	var list []paxos.NodeID
	for _, id := range nodeIDs {
		if strings.HasPrefix(string(id), string(role)) {
			list = append(list, id)
		}
	}
	return list
}

// nodePorts holds each role's base port. Node n of the role has the NodePort base + n.
var nodePorts = map[paxos.RoleName]int{paxos.ProposerRole: 30300, paxos.AcceptorRole: 30400, paxos.LearnerRole: 30500, paxos.ClientRole: 30600}

// nodeURL returns the URL of a node's Service on this host, to which k8s/kind.yaml maps the NodePorts.
func nodeURL(id paxos.NodeID) string {
	role := strings.TrimRight(string(id), "0123456789")
	var number int
	_, _ = fmt.Sscanf(string(id)[len(role):], "%d", &number)
	return fmt.Sprintf("http://127.0.0.1:%d", nodePorts[paxos.RoleName(role)]+number)
}

// httpClient never reuses a connection, so that each request reaches the current pod.
var httpClient = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// getJSON reads a node's JSON answer. It returns the status, or 0 for no answer.
func getJSON(id paxos.NodeID, path string, to any) int {
	response, err := httpClient.Get(nodeURL(id) + path)
	if err != nil {
		return 0
	}
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	if err != nil || json.Unmarshal(b, to) != nil {
		return 0
	}
	return response.StatusCode
}

// postJSON sends a JSON body, and returns the status and the answer.
func postJSON(id paxos.NodeID, path, body string) (int, string) {
	response, err := httpClient.Post(nodeURL(id)+path, "application/json", strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(b)
}

// currentLeader returns the leading proposer and its view. Of two leaders, it returns the one with the higher ballot.
func (w *testEnv) currentLeader() (client.Leader, bool) {
	var addresses []string
	for _, id := range nodesOf(paxos.ProposerRole) {
		addresses = append(addresses, nodeURL(id))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	l, err := client.NodeClientOf(w.client).LeaderAmong(ctx, addresses)
	return l, err == nil
}

func (w *testEnv) awaitLeader() client.Leader {
	w.t.Helper()
	var l client.Leader
	w.within(10*time.Second, "somebody leads", func() bool {
		var ok bool
		l, ok = w.currentLeader()
		return ok
	})
	return l
}

// acceptorState is an acceptor's response to /health.
type acceptorState struct {
	Status string `json:"status"`
	Why    string `json:"why"`
	State  struct {
		Standing string     `json:"standing"`
		Highest  paxos.Slot `json:"highest"`
	} `json:"state"`
}

// pods returns the pods by node, including ended ones.
func (w *testEnv) pods() map[paxos.NodeID][]core.Pod {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), kubectlLimit)
	defer cancel()
	list, err := w.kube.CoreV1().Pods(namespace).List(ctx, meta.ListOptions{LabelSelector: "app.kubernetes.io/name=paxos"})
	w.must(err)
	found := map[paxos.NodeID][]core.Pod{}
	for _, p := range list.Items {
		id := paxos.NodeID(p.Labels["app"])
		found[id] = append(found[id], p)
	}
	return found
}

// pod returns the node's ready pod, and when it became ready.
func (w *testEnv) pod(id paxos.NodeID) (core.Pod, time.Time, bool) {
	w.t.Helper()
	for _, p := range w.pods()[id] {
		if since, ok := podReadySince(p); ok {
			return p, since, true
		}
	}
	return core.Pod{}, time.Time{}, false
}

func podReadySince(p core.Pod) (since time.Time, ok bool) {
	if p.DeletionTimestamp != nil {
		return since, false
	}
	for _, c := range p.Status.Conditions {
		if c.Type == core.PodReady && c.Status == core.ConditionTrue {
			return c.LastTransitionTime.Time, true
		}
	}
	return since, false
}

// readyNodes lists the nodes with exactly one pod, which is ready.
func (w *testEnv) readyNodes() []paxos.NodeID {
	w.t.Helper()
	var list []paxos.NodeID
	pods := w.pods()
	for _, id := range nodeIDs {
		if len(pods[id]) != 1 {
			continue
		}
		if _, ok := podReadySince(pods[id][0]); ok {
			list = append(list, id)
		}
	}
	return list
}

// scale sets the replicas of nodes, as a user does.
func (w *testEnv) scale(replicas int, nodes ...paxos.NodeID) {
	w.t.Helper()
	args := []string{"scale", fmt.Sprintf("--replicas=%d", replicas), "deployment"}
	for _, id := range nodes {
		args = append(args, string(id))
	}
	w.kubectl(args...)
}

// podLimit bounds Kubernetes' own work: the graceful end of a pod, or its start until it is ready.
const podLimit = 30 * time.Second

func (w *testEnv) awaitPodsGone(nodes ...paxos.NodeID) {
	w.t.Helper()
	w.within(podLimit, fmt.Sprintf("the pods of %v are gone", nodes), func() bool {
		pods := w.pods()
		for _, id := range nodes {
			if len(pods[id]) > 0 {
				return false
			}
		}
		return true
	})
}

func (w *testEnv) awaitPodsReady(nodes ...paxos.NodeID) {
	w.t.Helper()
	w.within(podLimit, fmt.Sprintf("the pods of %v are ready", nodes), func() bool {
		pods := w.pods()
		for _, id := range nodes {
			if len(pods[id]) != 1 {
				return false
			}
			if _, ok := podReadySince(pods[id][0]); !ok {
				return false
			}
		}
		return true
	})
}

// restartCounts returns how often each pod's container was restarted.
func (w *testEnv) restartCounts() map[string]int32 {
	w.t.Helper()
	list := map[string]int32{}
	for id, pods := range w.pods() {
		for _, p := range pods {
			for _, c := range p.Status.ContainerStatuses {
				list[fmt.Sprintf("%s (%s)", id, p.UID)] += c.RestartCount
			}
		}
	}
	return list
}

// wantNoRestarts fails if any pod's container has restarted since. It ignores pods that are gone.
func (w *testEnv) wantNoRestarts(before map[string]int32) {
	w.t.Helper()
	for pod, n := range w.restartCounts() {
		if was, known := before[pod]; n > was {
			w.t.Errorf("%s: its container was restarted %d times (known before: %t)", pod, n-was, known)
		}
	}
}

var paxosctlBuild struct {
	once sync.Once
	path string
	err  string
}

// paxosctlPath builds paxosctl, once.
func paxosctlPath(t *testing.T) string {
	t.Helper()
	paxosctlBuild.once.Do(func() {
		paxosctlBuild.path = filepath.Join(filepath.Dir(kubeconfig), "paxosctl")
		w := &testEnv{t: t}
		if p := w.run(5*time.Minute, "", "go", "build", "-o", paxosctlBuild.path, "./cmd/paxosctl"); p.exit != 0 {
			paxosctlBuild.err = p.String()
		}
	})
	if paxosctlBuild.err != "" {
		t.Fatal(paxosctlBuild.err)
	}
	if _, err := os.Stat(paxosctlBuild.path); err != nil {
		t.Fatal(err)
	}
	return paxosctlBuild.path
}
