//go:build e2e

package e2e

import (
	"strings"
	"time"

	"paxos/paxos"
)

// These drills cause faults that the deploy script repairs or tolerates.

// oldSeeds: the ConfigMap names acceptors that are not there, and nodes start with that. They ask the cluster who
// votes, so no write fails. The script puts the overlay's list back.
func oldSeeds(w *world) {
	l := w.write(2)
	l.goesOn(50)
	w.kubectl("patch", "configmap", "paxos-config", "--type=merge", "-p",
		`{"data":{"PAXOS_ACCEPTORS":"acceptor7,acceptor8,acceptor9","PAXOS_LEARNERS":"learner7"}}`)
	for _, id := range []paxos.NodeID{"acceptor1", "learner1", "client1", w.leader().Node} {
		w.kubectl("delete", "pod", "-l", "app="+string(id))
		w.back(id)
		l.goesOn(50)
	}
	w.takesPart("acceptor1")
	if p := w.deploy(); strings.Contains(p.stderr, "wrong acceptors") {
		w.t.Errorf("seeds cannot be wrong: %v", p)
	}
	l.end()
	l.allAcknowledged()
	w.judge()
}

// lostLearner: a learner's claim is deleted. The script makes it anew, and the
// learner fetches everything from the other one; no write fails meanwhile.
func lostLearner(w *world) {
	const id = paxos.NodeID("learner2")
	l := w.write(4)
	l.goesOn(200)
	w.scale(0, id)
	w.gone(id)
	w.kubectl("delete", "persistentvolumeclaim", string(id))
	w.scale(1, id)
	l.goesOn(50)
	w.deploy()
	w.back(ids...)
	l.goesOn(50)
	l.end()
	l.allAcknowledged()
	w.judge()
}

// upgradeWithLostDisk: one acceptor of three has lost its claim, and another version is deployed. The script makes
// the claim anew, and stops no other acceptor until that one has healed: no write fails.
func upgradeWithLostDisk(w *world) {
	const id = paxos.NodeID("acceptor3")
	image := w.relabel("healing")
	defer w.do(kubectlLimit, "docker", "image", "rm", image)
	l := w.write(2)
	l.goesOn(50)
	w.scale(0, id)
	w.gone(id)
	w.kubectl("delete", "persistentvolumeclaim", string(id))
	w.scale(1, id)
	w.within(podLimit, "explain names the claim", func() bool {
		return strings.Contains(w.paxosctl("explain").all(), "create the claim again")
	})
	p := w.deploy("--image", image)
	w.t.Logf("deployed another image in %v:\n%s", p.took.Round(100*time.Millisecond), p.stderr)
	l.goesOn(50)
	l.end()
	l.allAcknowledged()
	for _, id := range ids {
		if now := w.image(id); now != image {
			w.t.Errorf("%s runs %s still", id, now)
		}
	}
	if !strings.Contains(p.stderr, "acceptor1 cannot be stopped safely yet") {
		w.t.Errorf("the script does not say why it waits: %v", p)
	}
	w.judge()
}
