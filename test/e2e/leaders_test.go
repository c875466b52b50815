//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"time"

	core "k8s.io/api/core/v1"

	"paxos/client"
	"paxos/paxos"
)

// drillLeaderDeleted deletes the leader's pod without a grace period, under load.
func drillLeaderDeleted(w *testEnv) {
	l, c := w.startWriters(4), w.startCounter(2)
	l.awaitMoreWrites(50)
	old := w.awaitLeader()
	pod, _, ok := w.pod(old.Node)
	if !ok {
		w.t.Fatalf("%s leads and has no pod that is ready", old.Node)
	}
	began := time.Now()
	w.kubectl("delete", "pod", pod.Name, "--grace-period=0", "--force")
	var now client.Leader
	w.withinSince(began, 3*time.Second, "another proposer leads", func() bool {
		var leads bool
		now, leads = w.currentLeader()
		return leads && old.Ballot.Less(now.Ballot)
	})
	w.t.Logf("%s led with ballot %v, %s leads with ballot %v", old.Node, old.Ballot, now.Node, now.Ballot)
	l.awaitMoreWrites(50)
	w.awaitReplacementPod(pod)
	l.stop()
	c.stopAndCheck()
	w.checkNoWriteLost()
}

// awaitReplacementPod waits until a proposer whose pod was deleted is back at another address: the others know that
// address, and the acceptors answer it.
func (w *testEnv) awaitReplacementPod(old core.Pod) {
	w.t.Helper()
	id := paxos.NodeID(old.Labels["app"])
	var pod core.Pod
	var ready time.Time
	w.within(podLimit, fmt.Sprintf("%s has another pod, which is ready", id), func() bool {
		var ok bool
		pod, ready, ok = w.pod(id)
		return ok && pod.UID != old.UID
	})
	if pod.Status.PodIP == old.Status.PodIP {
		w.t.Errorf("%s has the address %s again, so a change of address was not tested", id, pod.Status.PodIP)
	}
	w.withinSince(ready, 5*time.Second,
		fmt.Sprintf("%s is used at %s instead of %s, counted from when its pod was ready", id,
			pod.Status.PodIP, old.Status.PodIP), func() bool {
			var l client.Leader
			if getJSON(id, "/leader", &l) != 200 || l.Leader == "" || l.Answering != len(nodesOf(paxos.AcceptorRole)) {
				return false
			}
			for _, other := range nodeIDs {
				if other != id && !w.gossipHasAddress(other, id, pod.Status.PodIP) {
					return false
				}
			}
			return true
		})
}

// gossipHasAddress reports whether node's gossip lists other as alive at ip.
func (w *testEnv) gossipHasAddress(node, other paxos.NodeID, ip string) bool {
	var m client.Members
	if getJSON(node, "/gossip/nodes", &m) != 200 {
		return false
	}
	for _, member := range m.Members {
		if member.ID == other {
			return member.State == "alive" && member.REST == fmt.Sprintf("%s:%d", ip, 3000)
		}
	}
	return false
}

// drillRollout restarts every Deployment in turn, under load.
func drillRollout(w *testEnv) {
	l, c := w.startWriters(4), w.startCounter(2)
	l.awaitMoreWrites(50)
	began := time.Now()
	for _, id := range nodeIDs {
		w.kubectl("rollout", "restart", "deployment", string(id))
		w.kubectl("rollout", "status", "deployment", string(id), "--timeout=50s")
	}
	w.t.Logf("%d Deployments restarted in %v", len(nodeIDs), time.Since(began).Round(100*time.Millisecond))
	l.awaitMoreWrites(50)
	l.stop()
	c.stopAndCheck()
	w.awaitPodsReady(nodeIDs...)
	w.checkNoWriteLost()
}

// drillPodDeleted deletes the pods of an acceptor and of a learner, as when a host is drained. The new pod starts while
// the old one is still terminating, and waits for its directory. No container may restart, and no write may fail.
func drillPodDeleted(w *testEnv) {
	l := w.startWriters(4)
	l.awaitMoreWrites(50)
	for _, id := range []paxos.NodeID{"acceptor2", "learner1"} {
		old, _, ok := w.pod(id)
		if !ok {
			w.t.Fatalf("%s has no pod that is ready", id)
		}
		w.kubectl("delete", "pod", old.Name, "--wait=false")
		w.within(podLimit, fmt.Sprintf("%s has another pod, which is ready", id), func() bool {
			pod, _, ok := w.pod(id)
			return ok && pod.UID != old.UID
		})
		for pod, restarts := range w.restartCounts() {
			if restarts > 0 && strings.HasPrefix(pod, string(id)+" ") {
				w.t.Errorf("%s: its container was restarted %d times", pod, restarts)
			}
		}
		l.awaitMoreWrites(50)
	}
	w.awaitVoting("acceptor2")
	l.stop()
	l.wantAllAcknowledged()
	w.checkNoWriteLost()
}
