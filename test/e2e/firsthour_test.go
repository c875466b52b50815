//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/test/support/markdown"
)

// shellUser types commands as a new user would: in a clone of the last commit, made with core.autocrlf=true, and with a
// new kubeconfig.
type shellUser struct {
	*testEnv
	clone string
	// stop and start are the commands that stop and start the cluster.
	stop, start string
	entered     *strings.Builder // all lines so far
}

func newUser(t *testing.T, stop, start string) shellUser {
	u := shellUser{&testEnv{t: t}, t.TempDir(), stop, start, &strings.Builder{}}
	clusters, err := kindProvider().List()
	u.must(err)
	if slices.Contains(clusters, "paxos") {
		t.Fatal("this test runs the scripts without flags, which would delete the data in your kind cluster paxos")
	}
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "config"))
	u.mustRun(time.Minute, "git", "clone", "--quiet", "--config", "core.autocrlf=true", ".", u.clone)
	return u
}

// newKindUser returns a user whose scripts make a kind cluster. The cluster ends with the test.
func newKindUser(t *testing.T) shellUser {
	u := newUser(t, "docker stop paxos-control-plane", "docker start paxos-control-plane")
	t.Cleanup(func() { u.must(kindProvider().Delete("paxos", os.Getenv("KUBECONFIG"))) })
	return u
}

// The "first hour" is what a new user does: deploy, use, break and repair, restart and clean up.
func TestFirstHourOnKind(t *testing.T) {
	u := newKindUser(t)
	u.deployAndUse(`Using the kind cluster "paxos".`)
	u.loseDisk()
	u.restart()
	u.mustShell("scripts/run.sh", "initialised before")
	u.mustShell("scripts/paxos-client.sh get colour", "green")
	u.cleanUp()
	u.deployEmpty()
}

func TestFirstHourOnMinikube(t *testing.T) {
	u := newUser(t, "minikube stop", "minikube start")
	u.startMinikube()
	u.deployAndUse(`Using the minikube cluster "minikube".`)
	u.loseDisk()
	u.rebindVolume()
	u.mustShell("go run ./cmd/paxosctl backup paxos.backup --kube")

	u.restart()
	u.mustShell("kubectl -n paxos scale deployment --all --replicas=0")
	u.mustShell("kubectl -n paxos delete pvc -l 'role in (acceptor,learner)'")
	u.mustShell("scripts/deploy-paxos-k8s.sh", "Erased the data of deleted claims")
	u.mustShell("go run ./cmd/paxosctl restore paxos.backup --kube")
	u.mustShell("scripts/run.sh", " leads.")
	u.mustShell("scripts/paxos-client.sh get colour", "green")

	u.restart()
	u.cleanUp()
	left := u.mustShell("minikube ssh -- find " + hostPaths + "/ -type f && kubectl get pv -o name")
	if left.stdout != "" {
		t.Errorf("cleanup left data: %v", left)
	}
	u.deployEmpty()
}

// shell runs a line of bash in the clone.
func (u shellUser) shell(line string) commandResult {
	line = strings.ReplaceAll(line, "go run ./cmd/paxosctl", paxosctlPath(u.t))
	return u.run(2*scriptLimit, "", "env", "-C", u.clone, "bash", "-c", line)
}

// mustShell runs a line, which must succeed and print all the texts.
func (u shellUser) mustShell(line string, texts ...string) commandResult {
	u.t.Helper()
	u.entered.WriteString(line + "\n")
	p := u.shell(line)
	u.t.Logf("$ %s (%v)\n%s", line, p.took.Round(time.Second), lastLines(p.output(), 25))
	if p.exit != 0 || slices.ContainsFunc(texts,
		func(text string) bool { return !strings.Contains(p.output(), text) }) {
		u.t.Fatalf("want exit code 0 and the output %q: %v", texts, p)
	}
	return p
}

// deployAndUse deploys with the scripts, which must print clusterMessage, and then writes and reads while acceptors are
// scaled down. The digits that are piped into paxos-client.sh are items of its menu: 2 sends a value, 3 reads, 4 shows
// the responses, and q quits.
func (u shellUser) deployAndUse(clusterMessage string) {
	u.mustShell("scripts/deploy-paxos-k8s.sh", clusterMessage, "Compiling", "all 10 nodes are ready")
	u.mustShell("scripts/run.sh", clusterMessage, " leads.")
	u.mustShell(`printf '2\nteste123\n3\n4\nq\n' | scripts/paxos-client.sh`, "  teste123\n", `send "teste123"`)
	u.mustShell("kubectl scale deployment acceptor1 -n paxos --replicas=0")
	u.mustShell("kubectl wait --for=delete pod -l app=acceptor1 -n paxos --timeout=60s")
	u.mustShell("scripts/paxos-client.sh put colour green")
	u.mustShell("timeout 15 scripts/monitor.sh; test $? = 124", "scaled to zero", `value: put "colour" "green"`)
	u.mustShell(`printf '2\nwith two\n3\nq\n' | scripts/paxos-client.sh`, "  with two\n")
	u.mustShell("kubectl scale deployment acceptor2 acceptor3 -n paxos --replicas=0")
	u.mustShell("kubectl wait --for=delete pod -l 'app in (acceptor2,acceptor3)' -n paxos --timeout=60s")
	u.mustShell(`printf '3\nq\n' | scripts/paxos-client.sh`, "  teste123\n", "  with two\n", "so it is stale")
	u.mustShell("kubectl scale deployment acceptor2 acceptor3 -n paxos --replicas=1")
	u.mustShell("kubectl scale deployment acceptor1 -n paxos --replicas=1")
	u.mustShell("scripts/run.sh", "10 pods are ready")
}

// printDiskIDCommand prints the id of acceptor3's disk, if the acceptor votes.
const printDiskIDCommand = `kubectl get --raw /api/v1/namespaces/paxos/services/acceptor3:http/proxy/health |
	grep -o '"standing":"member".*' | grep -o '"store":"[0-9a-f]*"' | head -n 1`

// rebindVolume deletes the claim of a retained volume. The deploy script must refuse, and print the command that binds
// the volume again.
func (u shellUser) rebindVolume() {
	before := u.mustShell(printDiskIDCommand, "store").stdout
	volume := u.mustShell("kubectl -n paxos get pvc acceptor3 -o jsonpath={.spec.volumeName}").stdout
	u.mustShell("kubectl patch pv " + volume + ` -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`)
	u.mustShell("kubectl -n paxos scale deployment acceptor3 --replicas=0 && kubectl -n paxos delete pvc acceptor3")
	_, hint, _ := strings.Cut(u.mustShell("! scripts/deploy-paxos-k8s.sh", "retained volume").stderr, "again:\n")
	hint, _, _ = strings.Cut(hint, "\n")
	u.mustShell(hint, "patched")
	u.mustShell("scripts/deploy-paxos-k8s.sh")
	u.mustShell(printDiskIDCommand, before)
	u.mustShell("kubectl patch pv " + volume + ` -p '{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}'`)
}

// loseDisk runs the commands of the manual's section "A disk is lost, and found again". They give an acceptor an empty
// directory, and then its old volume again. Afterwards the acceptor must have the same disk id as before.
func (u shellUser) loseDisk() {
	before := u.mustShell(printDiskIDCommand, "store").stdout
	page, err := os.ReadFile(filepath.Join(u.clone, kubernetesPage))
	u.must(err)
	_, drill, _ := strings.Cut(string(page), "### A disk is lost")
	drill, _, _ = strings.Cut(drill, "\n#")
	output := ""
	for _, block := range markdown.Blocks(strings.Split(drill, "\n")) {
		for _, line := range block.Commands {
			output += u.mustShell(line).stdout
		}
	}
	if !strings.Contains(output, "has lost its disk") || !strings.Contains(output, "0/1") {
		u.t.Error("the drill did not lose a disk")
	}
	u.mustShell(printDiskIDCommand, before)
}

// restart stops the cluster, checks that the scripts call it stopped, and starts it.
func (u shellUser) restart() {
	u.mustShell(u.stop)
	for _, script := range []string{"run", "paxos-client", "monitor", "fault-test", "cleanup-paxos-k8s"} {
		u.mustShell("! timeout 60 scripts/"+script+".sh", "is stopped. To start it: "+u.start)
	}
	u.mustShell(u.start)
	u.within(time.Minute, "the API server answers",
		func() bool { return u.shell("kubectl get --raw /readyz").exit == 0 })
}

// cleanUp deletes the data and keeps the cluster. script(1) provides the terminal for the cleanup script's questions.
func (u shellUser) cleanUp() {
	u.mustShell(`printf 'y\nn\nn\n' | script -qec scripts/cleanup-paxos-k8s.sh /dev/null`,
		"DATA, permanently", "Done.", "Stop the ", "Delete the whole ")
}

func (u shellUser) deployEmpty() {
	u.mustShell("scripts/deploy-paxos-k8s.sh")
	u.mustShell("scripts/run.sh", "The network is initialised")
	for choice, heading := range map[string]string{"list": "KEY", "read": "SLOT"} {
		if p := u.mustShell("scripts/paxos-client.sh "+choice, heading); strings.Count(p.stdout, "\n") != 1 {
			u.t.Errorf("the store must be empty: %v", p)
		}
	}
}
