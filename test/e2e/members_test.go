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

// drillMemberChanges follows docs/operate/members.md with the deploy script, under load: three acceptors become five
// and three again, and then every acceptor and learner is replaced. No write may fail. It leaves nothing
// deployed.
func drillMemberChanges(w *testEnv) {
	defer w.wipe()
	before := w.restartCounts()
	l := w.startWriters(2)
	l.awaitMoreWrites(50)

	w.wantSuccess(w.deploy("--add", "acceptor4,acceptor5"), "paxosctl member add acceptor4 acceptor5")
	w.changeMembers("5 acceptors", "add", "acceptor4", "acceptor5")
	w.deploy()
	w.wantDisruptionBudget("3")
	l.awaitMoreWrites(50)
	w.changeMembers("3 acceptors", "remove", "acceptor4", "acceptor5")
	w.wantSuccess(w.runStartScript(), "left")
	w.deleteNodes("acceptor4", "acceptor5")

	w.deploy("--add", "acceptor4,acceptor5,acceptor6,learner3,learner4")
	for _, pair := range []string{"acceptor1=acceptor4", "acceptor2=acceptor5", "acceptor3=acceptor6",
		"learner1=learner3", "learner2=learner4"} {
		w.changeMembers("may be stopped", "replace", pair)
		old, _, _ := strings.Cut(pair, "=")
		w.deleteNodes(paxos.NodeID(old))
		l.awaitMoreWrites(50)
	}
	w.wantNoRestarts(before)
	w.checkUpgradeOfNewMembers()
	l.stop()
	l.wantAllAcknowledged()
	w.checkNoWriteLostAt("learner3", "learner4")
	menu := w.mustRun(kubectlLimit, "scripts/paxos-client.sh", "--context", kubectx, "--lang", "en", "members")
	w.wantSuccess(menu, "learner4   learner   learns")
}

// checkUpgradeOfNewMembers deploys another image after all of the overlay's original acceptors and learners were
// replaced. The new members must be upgraded, and the old ones must not return.
func (w *testEnv) checkUpgradeOfNewMembers() {
	w.t.Helper()
	image := w.buildRelabeledImage("members")
	defer w.mustRun(kubectlLimit, "docker", "image", "rm", image)
	w.wantSuccess(w.deploy("--image", image), "all 10 nodes are ready")
	for _, id := range []paxos.NodeID{"acceptor4", "acceptor5", "acceptor6", "learner3", "learner4"} {
		if now := w.image(id); now != image {
			w.t.Errorf("%s still runs the image %s", id, now)
		}
	}
	existing := w.kubectl("get", "deployments,services,persistentvolumeclaims", "-o", "name").stdout
	for _, id := range slices.Concat(nodesOf(paxos.AcceptorRole), nodesOf(paxos.LearnerRole)) {
		if strings.Contains(existing, string(id)) {
			w.t.Errorf("%s was removed, and is there again:\n%s", id, existing)
		}
	}
	w.wantDisruptionBudget("2")
	w.runStartScript()
}

// changeMembers runs paxosctl member with args, which waits until the change is complete. Its output must contain text.
func (w *testEnv) changeMembers(text string, args ...string) {
	w.t.Helper()
	w.wantSuccess(w.paxosctl(append([]string{"member"}, args...)...), text)
}

// deleteNodes deletes the Kubernetes objects of nodes, including their disks.
func (w *testEnv) deleteNodes(nodes ...paxos.NodeID) {
	w.t.Helper()
	for _, id := range nodes {
		w.kubectl("delete", "deployment,service,pvc", "-l", "app="+string(id))
		w.kubectl("delete", "secret", "--ignore-not-found", "paxos-tls-"+string(id))
	}
}

func (w *testEnv) wantDisruptionBudget(want string) {
	w.t.Helper()
	if got := w.kubectl("get", "pdb", "acceptors", "-o", "jsonpath={.spec.minAvailable}").stdout; got != want {
		w.t.Errorf("minAvailable of the acceptors' disruption budget = %s, want %s", got, want)
	}
}

// drillHealing deletes the claim of one acceptor after another. Each must heal before the next, and must not be ready
// until it votes. No write may fail or be lost.
func drillHealing(w *testEnv) {
	w.setLearnersEnv("PAXOS_HEAL_AFTER=5s")
	defer w.setLearnersEnv("PAXOS_HEAL_AFTER-")
	l := w.startWriters(2)
	for _, id := range nodesOf(paxos.AcceptorRole) {
		l.awaitMoreWrites(100)
		w.emptyDisks(id)
		w.within(2*podLimit, string(id)+" is ready", func() bool { _, _, ok := w.pod(id); return ok })
		var now acceptorState
		if getJSON(id, "/health", &now); now.Status != "ok" {
			w.t.Fatalf("%s is ready, and does not vote: %+v", id, now)
		}
		w.awaitVoting(id)
	}
	l.awaitMoreWrites(100)
	l.stop()
	l.wantAllAcknowledged()
	w.checkNoWriteLost()
}

// setLearnersEnv changes the environment of one learner after another. The learners decide when an empty disk is
// admitted.
func (w *testEnv) setLearnersEnv(variable string) {
	w.t.Helper()
	for _, id := range nodesOf(paxos.LearnerRole) {
		w.kubectl("set", "env", "deployment/"+string(id), variable)
		w.mustRun(5*podLimit, "kubectl", "--context", kubectx, "-n", namespace,
			"rollout", "status", "deployment/"+string(id))
	}
}

// emptyDisks deletes the claims of nodes with their data, and starts the nodes on new ones.
func (w *testEnv) emptyDisks(nodes ...paxos.NodeID) {
	w.t.Helper()
	w.scale(0, nodes...)
	w.awaitPodsGone(nodes...)
	for _, id := range nodes {
		old, volume := w.deleteClaimKeepVolume(string(id))
		w.setReclaimPolicy(volume, "Delete")
		w.recreateClaim(old, "")
	}
	w.scale(1, nodes...)
}

// drillRecovery loses the claims of all acceptors under load. paxosctl recover then makes a new cluster from the
// learners' state. It must report that no acknowledged write is missing, and checkNoWriteLost verifies that.
func drillRecovery(w *testEnv) {
	const prefix = "e2e/recovery/"
	acceptors := nodesOf(paxos.AcceptorRole)
	w.deploy() // deploy now: a later change of image would restart the learners, and erase their memory
	l := w.startWriters(2)
	for i := range 10 {
		w.put(fmt.Sprintf("%s%d", prefix, i), "before")
	}
	l.awaitMoreWrites(100)
	w.scale(0, acceptors...)
	w.awaitPodsGone(acceptors...)
	l.stop()
	w.kubectl("delete", "pvc", "-l", "role=acceptor")
	before := w.restartCounts()
	if p := w.deploy(); !strings.Contains(p.stderr, "does not heal by itself") {
		w.t.Errorf("the script does not say that the acceptors need help: %v", p)
	}
	for _, id := range acceptors {
		w.awaitAcceptorStatus(id, "mute", "blank")
	}
	w.wantSuccess(w.paxosctl("recover"), "Nothing was changed")

	began := time.Now()
	p := w.paxosctl("recover", "--accept-loss", "-o", "json")
	w.wantSuccess(p, "may_be_missing")
	var out struct {
		Missing string `json:"may_be_missing"`
	}
	w.must(json.Unmarshal([]byte(p.stdout), &out))
	if !strings.HasPrefix(out.Missing, "no write that a client service acknowledged") {
		w.t.Errorf("both learners ran all the time, but recover reports as possibly missing: %s", out.Missing)
	}
	w.awaitWriteSuccess(began)
	w.awaitPodsReady(nodeIDs...)
	w.wantNoRestarts(before)
	if n := len(w.keys(prefix)); n != 10 {
		w.t.Errorf("%d keys of 10 are left", n)
	}
	w.checkNoWriteLost()
	w.runStartScript()
}
