//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"paxos/paxos"
)

// members plays docs/operate/members.md#on-kubernetes under load: three acceptors become five and three
// again, and then every acceptor and learner is replaced. No write fails. It leaves nothing deployed.
func members(w *world) {
	defer w.wipe()
	before := w.starts()
	l := w.write(2)
	l.goesOn(50)

	w.succeeds(w.deploy("--add", "acceptor4,acceptor5"), "paxosctl member add acceptor4 acceptor5")
	w.member("5 acceptors", "add", "acceptor4", "acceptor5")
	w.deploy()
	w.budgetIs("3")
	l.goesOn(50)
	w.member("3 acceptors", "remove", "acceptor4", "acceptor5")
	w.succeeds(w.start(), "left")
	w.discard("acceptor4", "acceptor5")

	w.deploy("--add", "acceptor4,acceptor5,acceptor6,learner3,learner4")
	for _, pair := range []string{"acceptor1=acceptor4", "acceptor2=acceptor5", "acceptor3=acceptor6",
		"learner1=learner3", "learner2=learner4"} {
		w.member("may be stopped", "replace", pair)
		old, _, _ := strings.Cut(pair, "=")
		w.discard(paxos.NodeID(old))
		l.goesOn(50)
	}
	w.noRestarts(before)
	w.upgradesMembers()
	l.end()
	l.allAcknowledged()
	w.judgeAt("learner3", "learner4")
	menu := w.do(kubectlLimit, "scripts/paxos-client.sh", "--context", kubectx, "--lang", "en", "members")
	w.succeeds(menu, "learner4   learner   learns")
}

// upgradesMembers deploys another image with the overlay, of whose acceptors and learners none is left.
func (w *world) upgradesMembers() {
	w.t.Helper()
	image := w.relabel("members")
	defer w.do(kubectlLimit, "docker", "image", "rm", image)
	w.succeeds(w.deploy("--image", image), "all 10 nodes are ready")
	for _, id := range []paxos.NodeID{"acceptor4", "acceptor5", "acceptor6", "learner3", "learner4"} {
		if now := w.image(id); now != image {
			w.t.Errorf("%s runs %s still", id, now)
		}
	}
	there := w.kubectl("get", "deployments,services,persistentvolumeclaims", "-o", "name").stdout
	for _, id := range slices.Concat(of(paxos.AcceptorRole), of(paxos.LearnerRole)) {
		if strings.Contains(there, string(id)) {
			w.t.Errorf("%s was removed, and is there again:\n%s", id, there)
		}
	}
	w.budgetIs("2")
	w.start()
}

// member changes the members, and waits until that is complete.
func (w *world) member(says string, args ...string) {
	w.t.Helper()
	w.succeeds(w.paxosctl(append([]string{"member"}, args...)...), says)
}

// discard deletes what nodes have in the cluster, their disks included.
func (w *world) discard(nodes ...paxos.NodeID) {
	w.t.Helper()
	for _, id := range nodes {
		w.kubectl("delete", "deployment,service,pvc", "-l", "app="+string(id))
		w.kubectl("delete", "secret", "--ignore-not-found", "paxos-tls-"+string(id))
	}
}

func (w *world) budgetIs(want string) {
	w.t.Helper()
	if got := w.kubectl("get", "pdb", "acceptors", "-o", "jsonpath={.spec.minAvailable}").stdout; got != want {
		w.t.Errorf("%s acceptors must stay by the disruption budget, not %s", got, want)
	}
}

// healing: the claim of one acceptor after the other is deleted. Each heals before the next, and is not ready until
// it votes. No write fails, and none is missing.
func healing(w *world) {
	w.setAtLearners("PAXOS_HEAL_AFTER=5s")
	defer w.setAtLearners("PAXOS_HEAL_AFTER-")
	l := w.write(2)
	for _, id := range of(paxos.AcceptorRole) {
		l.goesOn(100)
		w.emptyDisks(id)
		w.within(2*podLimit, string(id)+" is ready", func() bool { _, _, ok := w.pod(id); return ok })
		var now acceptorState
		if get(id, "/health", &now); now.Status != "ok" {
			w.t.Fatalf("%s is ready, and does not vote: %+v", id, now)
		}
		w.takesPart(id)
	}
	l.goesOn(100)
	l.end()
	l.allAcknowledged()
	w.judge()
}

// setAtLearners changes the environment of one learner after the other. They decide when an empty disk is taken in.
func (w *world) setAtLearners(variable string) {
	w.t.Helper()
	for _, id := range of(paxos.LearnerRole) {
		w.kubectl("set", "env", "deployment/"+string(id), variable)
		w.do(5*podLimit, "kubectl", "--context", kubectx, "-n", namespace,
			"rollout", "status", "deployment/"+string(id))
	}
}

// emptyDisks deletes the claims of nodes with their data, and starts the nodes on new ones.
func (w *world) emptyDisks(nodes ...paxos.NodeID) {
	w.t.Helper()
	w.scale(0, nodes...)
	w.gone(nodes...)
	for _, id := range nodes {
		old, volume := w.takeDisk(string(id))
		w.reclaim(volume, "Delete")
		w.putDisk(old, "")
	}
	w.scale(1, nodes...)
}

// recovery: the claims of all acceptors are lost under load, and paxosctl recover makes a new cluster of what the
// learners have. It says that nothing acknowledged is missing, and the judge checks that.
func recovery(w *world) {
	const prefix = "e2e/recovery/"
	acceptors := of(paxos.AcceptorRole)
	w.deploy() // with another image the script would restart the learners later, and their memory would be gone
	l := w.write(2)
	for i := range 10 {
		w.put(fmt.Sprintf("%s%d", prefix, i), "before")
	}
	l.goesOn(100)
	w.scale(0, acceptors...)
	w.gone(acceptors...)
	l.end()
	w.kubectl("delete", "pvc", "-l", "role=acceptor")
	before := w.starts()
	if p := w.deploy(); !strings.Contains(p.stderr, "does not heal by itself") {
		w.t.Errorf("the script does not say that the acceptors need help: %v", p)
	}
	for _, id := range acceptors {
		w.says(id, "mute", "blank")
	}
	w.succeeds(w.paxosctl("recover"), "Nothing was changed")

	began := time.Now()
	p := w.paxosctl("recover", "--accept-loss", "-o", "json")
	w.succeeds(p, "may_be_missing")
	var out struct {
		Missing string `json:"may_be_missing"`
	}
	w.must(json.Unmarshal([]byte(p.stdout), &out))
	if !strings.HasPrefix(out.Missing, "no write that a client service acknowledged") {
		w.t.Errorf("both learners ran all the time, and it says that this may be missing: %s", out.Missing)
	}
	w.recovers(began)
	w.back(ids...)
	w.noRestarts(before)
	if n := len(w.keys(prefix)); n != 10 {
		w.t.Errorf("%d keys of 10 are left", n)
	}
	w.judge()
	w.start()
}
