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

// user types commands into a clone of the last commit, made with core.autocrlf=true, with a new kubeconfig.
type user struct {
	*world
	clone string
	// stop and start are the commands that stop and start the cluster.
	stop, start string
	entered     *strings.Builder // all lines so far
}

func newUser(t *testing.T, stop, start string) user {
	u := user{&world{t: t}, t.TempDir(), stop, start, &strings.Builder{}}
	clusters, err := kind().List()
	u.must(err)
	if slices.Contains(clusters, "paxos") {
		t.Fatal("this test runs the scripts without flags, which would delete the data in your kind cluster paxos")
	}
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "config"))
	u.do(time.Minute, "git", "clone", "--quiet", "--config", "core.autocrlf=true", ".", u.clone)
	return u
}

// newKindUser returns a user whose scripts make a kind cluster. The cluster ends with the test.
func newKindUser(t *testing.T) user {
	u := newUser(t, "docker stop paxos-control-plane", "docker start paxos-control-plane")
	t.Cleanup(func() { u.must(kind().Delete("paxos", os.Getenv("KUBECONFIG"))) })
	return u
}

func TestFirstHourOnKind(t *testing.T) {
	u := newKindUser(t)
	u.deployAndUse(`Using the kind cluster "paxos".`)
	u.loseDisk()
	u.restart()
	u.enter("scripts/run.sh", "initialised before")
	u.enter("scripts/paxos-client.sh get colour", "green")
	u.cleanUp()
	u.deployEmpty()
}

func TestFirstHourOnMinikube(t *testing.T) {
	u := newUser(t, "minikube stop", "minikube start")
	u.startMinikube()
	u.deployAndUse(`Using the minikube cluster "minikube".`)
	u.loseDisk()
	u.rebindVolume()
	u.enter("go run ./cmd/paxosctl backup paxos.backup --kube")

	u.restart()
	u.enter("kubectl -n paxos scale deployment --all --replicas=0")
	u.enter("kubectl -n paxos delete pvc -l 'role in (acceptor,learner)'")
	u.enter("scripts/deploy-paxos-k8s.sh", "Erased the data of deleted claims")
	u.enter("go run ./cmd/paxosctl restore paxos.backup --kube")
	u.enter("scripts/run.sh", " leads.")
	u.enter("scripts/paxos-client.sh get colour", "green")

	u.restart()
	u.cleanUp()
	if left := u.enter("minikube ssh -- find " + hostPaths + "/ -type f && kubectl get pv -o name"); left.stdout != "" {
		t.Errorf("cleanup left data: %v", left)
	}
	u.deployEmpty()
}

// try runs a line of bash in the clone.
func (u user) try(line string) process {
	line = strings.ReplaceAll(line, "go run ./cmd/paxosctl", tool(u.t))
	return u.run(2*scriptLimit, "", "env", "-C", u.clone, "bash", "-c", line)
}

// enter runs a line that must succeed, and print all the texts.
func (u user) enter(line string, texts ...string) process {
	u.t.Helper()
	u.entered.WriteString(line + "\n")
	p := u.try(line)
	u.t.Logf("$ %s (%v)\n%s", line, p.took.Round(time.Second), lastLines(p.all(), 25))
	if p.exit != 0 || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(p.all(), text) }) {
		u.t.Fatalf("it must succeed and say %q: %v", texts, p)
	}
	return p
}

func (u user) deployAndUse(choice string) {
	u.enter("scripts/deploy-paxos-k8s.sh", choice, "Compiling", "all 10 nodes are ready")
	u.enter("scripts/run.sh", choice, " leads.")
	u.enter(`printf '2\nteste123\n3\n4\nq\n' | scripts/paxos-client.sh`, "  teste123\n", `send "teste123"`)
	u.enter("kubectl scale deployment acceptor1 -n paxos --replicas=0")
	u.enter("kubectl wait --for=delete pod -l app=acceptor1 -n paxos --timeout=60s")
	u.enter("scripts/paxos-client.sh put colour green")
	u.enter("timeout 15 scripts/monitor.sh; test $? = 124", "scaled to zero", `value: put "colour" "green"`)
	u.enter(`printf '2\nwith two\n3\nq\n' | scripts/paxos-client.sh`, "  with two\n")
	u.enter("kubectl scale deployment acceptor2 acceptor3 -n paxos --replicas=0")
	u.enter("kubectl wait --for=delete pod -l 'app in (acceptor2,acceptor3)' -n paxos --timeout=60s")
	u.enter(`printf '3\nq\n' | scripts/paxos-client.sh`, "  teste123\n", "  with two\n", "so it is stale")
	u.enter("kubectl scale deployment acceptor2 acceptor3 -n paxos --replicas=1")
	u.enter("kubectl scale deployment acceptor1 -n paxos --replicas=1")
	u.enter("scripts/run.sh", "10 pods are ready")
}

// votingDisk prints the id of acceptor3's disk, if the acceptor votes.
const votingDisk = `kubectl get --raw /api/v1/namespaces/paxos/services/acceptor3:http/proxy/health |
	grep -o '"standing":"member".*' | grep -o '"store":"[0-9a-f]*"' | head -n 1`

// rebindVolume deletes the claim of a retained volume. Deploy must refuse, and say how to bind it.
func (u user) rebindVolume() {
	before := u.enter(votingDisk, "store").stdout
	volume := u.enter("kubectl -n paxos get pvc acceptor3 -o jsonpath={.spec.volumeName}").stdout
	u.enter("kubectl patch pv " + volume + ` -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`)
	u.enter("kubectl -n paxos scale deployment acceptor3 --replicas=0 && kubectl -n paxos delete pvc acceptor3")
	_, hint, _ := strings.Cut(u.enter("! scripts/deploy-paxos-k8s.sh", "retained volume").stderr, "again:\n")
	hint, _, _ = strings.Cut(hint, "\n")
	u.enter(hint, "patched")
	u.enter("scripts/deploy-paxos-k8s.sh")
	u.enter(votingDisk, before)
	u.enter("kubectl patch pv " + volume + ` -p '{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}'`)
}

// loseDisk plays the manual's drill, after which the acceptor must vote with the disk that it had before.
func (u user) loseDisk() {
	before := u.enter(votingDisk, "store").stdout
	page, err := os.ReadFile(filepath.Join(u.clone, kubernetesPage))
	u.must(err)
	_, drill, _ := strings.Cut(string(page), "### A disk is lost")
	drill, _, _ = strings.Cut(drill, "\n#")
	said := ""
	for _, block := range markdown.Blocks(strings.Split(drill, "\n")) {
		for _, line := range block.Commands {
			said += u.enter(line).stdout
		}
	}
	if !strings.Contains(said, "has lost its disk") || !strings.Contains(said, "0/1") {
		u.t.Error("the drill did not lose a disk")
	}
	u.enter(votingDisk, before)
}

// restart stops the cluster, checks that the scripts call it stopped, and starts it.
func (u user) restart() {
	u.enter(u.stop)
	for _, script := range []string{"run", "paxos-client", "monitor", "fault-test", "cleanup-paxos-k8s"} {
		u.enter("! timeout 60 scripts/"+script+".sh", "is stopped. To start it: "+u.start)
	}
	u.enter(u.start)
	u.within(time.Minute, "the API server answers", func() bool { return u.try("kubectl get --raw /readyz").exit == 0 })
}

// cleanUp deletes the data and keeps the cluster. The program script provides the terminal for the questions.
func (u user) cleanUp() {
	u.enter(`printf 'y\nn\nn\n' | script -qec scripts/cleanup-paxos-k8s.sh /dev/null`,
		"DATA, permanently", "Done.", "Stop the ", "Delete the whole ")
}

func (u user) deployEmpty() {
	u.enter("scripts/deploy-paxos-k8s.sh")
	u.enter("scripts/run.sh", "The network is initialised")
	for choice, heading := range map[string]string{"list": "KEY", "read": "SLOT"} {
		if p := u.enter("scripts/paxos-client.sh "+choice, heading); strings.Count(p.stdout, "\n") != 1 {
			u.t.Errorf("the store must be empty: %v", p)
		}
	}
}
