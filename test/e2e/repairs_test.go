//go:build e2e

package e2e

import (
	"strings"
	"time"

	"paxos/paxos"
)

// These drills cause faults that the deploy script repairs or tolerates.

// drillOutdatedMemberList restarts nodes with a ConfigMap that names acceptors that do not exist. The nodes ask the
// cluster for the real members, so no write may fail. The deploy script then restores the right list.
func drillOutdatedMemberList(w *testEnv) {
	l := w.startWriters(2)
	l.awaitMoreWrites(50)
	w.kubectl("patch", "configmap", "paxos-config", "--type=merge", "-p",
		`{"data":{"PAXOS_ACCEPTORS":"acceptor7,acceptor8,acceptor9","PAXOS_LEARNERS":"learner7"}}`)
	for _, id := range []paxos.NodeID{"acceptor1", "learner1", "client1", w.awaitLeader().Node} {
		w.kubectl("delete", "pod", "-l", "app="+string(id))
		w.awaitPodsReady(id)
		l.awaitMoreWrites(50)
	}
	w.awaitVoting("acceptor1")
	if p := w.deploy(); strings.Contains(p.stderr, "wrong acceptors") {
		w.t.Errorf("the deploy script must not complain about the outdated list: %v", p)
	}
	l.stop()
	l.wantAllAcknowledged()
	w.checkNoWriteLost()
}

// drillLostLearner deletes a learner's claim. The script creates it again, and the learner fetches the state from the
// other learner. No write may fail meanwhile.
func drillLostLearner(w *testEnv) {
	const id = paxos.NodeID("learner2")
	l := w.startWriters(4)
	l.awaitMoreWrites(200)
	w.scale(0, id)
	w.awaitPodsGone(id)
	w.kubectl("delete", "persistentvolumeclaim", string(id))
	w.scale(1, id)
	l.awaitMoreWrites(50)
	w.deploy()
	w.awaitPodsReady(nodeIDs...)
	l.awaitMoreWrites(50)
	l.stop()
	l.wantAllAcknowledged()
	w.checkNoWriteLost()
}

// drillUpgradeWithLostDisk deploys another version while one of three acceptors has lost its claim. The script must
// create the claim again, and stop no other acceptor until that one has healed. No write may fail.
func drillUpgradeWithLostDisk(w *testEnv) {
	const id = paxos.NodeID("acceptor3")
	image := w.buildRelabeledImage("healing")
	defer w.mustRun(kubectlLimit, "docker", "image", "rm", image)
	l := w.startWriters(2)
	l.awaitMoreWrites(50)
	w.scale(0, id)
	w.awaitPodsGone(id)
	w.kubectl("delete", "persistentvolumeclaim", string(id))
	w.scale(1, id)
	w.within(podLimit, "explain names the claim", func() bool {
		return strings.Contains(w.paxosctl("explain").output(), "create the claim again")
	})
	p := w.deploy("--image", image)
	w.t.Logf("deployed another image in %v:\n%s", p.took.Round(100*time.Millisecond), p.stderr)
	l.awaitMoreWrites(50)
	l.stop()
	l.wantAllAcknowledged()
	for _, id := range nodeIDs {
		if now := w.image(id); now != image {
			w.t.Errorf("%s still runs the image %s", id, now)
		}
	}
	if !strings.Contains(p.stderr, "acceptor1 cannot be stopped safely yet") {
		w.t.Errorf("the script does not say why it waits: %v", p)
	}
	w.checkNoWriteLost()
}
