//go:build e2e

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/history"
)

// drills are the test scenarios. They run in this order, and each starts and ends with a healthy cluster.
var drills = []struct {
	name     string
	play     func(*testEnv)
	ownSetup bool // it makes its own cluster, or needs nothing deployed
	// duration is how long the drill takes on a slow host.
	duration time.Duration
}{
	{"from nothing", drillFreshDeploy, true, 6 * time.Minute},
	{"script and monitor", drillScriptAndMonitor, false, time.Minute},
	{"by hand", drillManualRound, false, time.Minute},
	{"the tool", drillPaxosctl, false, time.Minute},
	{"the page", drillWebPage, false, 2 * time.Minute},
	{"one acceptor", drillOneAcceptorDown, false, time.Minute},
	{"no quorum", drillNoQuorum, false, time.Minute},
	{"everything to zero", drillScaleAllToZero, false, time.Minute},
	{"leader", drillLeaderDeleted, false, time.Minute},
	{"pod deleted", drillPodDeleted, false, time.Minute},
	{"etcd and Consul", drillEtcdAndConsul, false, 4 * time.Minute},
	{"one pod per node", drillOnePodPerNode, false, time.Minute},
	{"lost disk", drillLostDisk, false, time.Minute},
	{"old seeds", drillOutdatedMemberList, false, 2 * time.Minute},
	{"lost learner", drillLostLearner, false, 2 * time.Minute},
	{"healing", drillHealing, false, 3 * time.Minute},
	{"upgrade with a lost disk", drillUpgradeWithLostDisk, false, 4 * time.Minute},
	{"rollout", drillRollout, false, time.Minute},
	{"verdict", drillFaultTestVerdict, false, 3 * time.Minute},
	{"backup", drillBackup, false, 3 * time.Minute},
	{"archive", drillArchive, false, 6 * time.Minute},
	{"recovery", drillRecovery, false, 2 * time.Minute},
	{"cleanup", drillCleanup, false, 3 * time.Minute},
	{"members", drillMemberChanges, false, 6 * time.Minute},
	{"users", drillUsers, true, 4 * time.Minute},
	{"last release", drillLastRelease, true, 7 * time.Minute},
	{"to TLS", drillEnableTLS, true, 4 * time.Minute},
	{"machines", drillMachines, true, 9 * time.Minute},
	{"chart", drillChart, true, 16 * time.Minute},
	{"archive with the chart", drillChartArchive, true, 10 * time.Minute},
	{"template", drillHelmTemplate, true, 6 * time.Minute},
	{"packages", drillDebianPackage, true, 9 * time.Minute},
	{"from etcd", drillMigrateFromEtcd, true, 13 * time.Minute},
	{"handbook", drillDocumentedCommands, true, 5 * time.Minute},
	{"overlays", drillOverlays, true, time.Minute},
	{"deleted", drillDeleteCluster, true, 10 * time.Second},
}

// TestOnKubernetes runs the drills on one cluster. It deletes the cluster at the end, unless PAXOS_E2E_KEEP=1.
func TestOnKubernetes(t *testing.T) {
	api, err := client.New([]string{nodeURL("client1"), nodeURL("client2")})
	if err != nil {
		t.Fatal(err)
	}
	w := &testEnv{client: api, releases: t.TempDir()}
	w.resetHistory()
	paxosctlPath(t) // the build must not count towards the bound of a drill
	t.Cleanup(func() {
		w.t = t
		if os.Getenv("PAXOS_E2E_KEEP") == "1" {
			t.Logf("the cluster is left: KUBECONFIG=%s kubectl --context %s -n %s get pods", kubeconfig, kubectx, namespace)
			return
		}
		if err := kindProvider().Delete(clusterName, kubeconfig); err != nil {
			t.Error(err)
		}
	})
	for _, d := range drills {
		t.Run(d.name, func(t *testing.T) {
			began := time.Now()
			w.t = t
			// A timeout in the middle of a drill would leave the cluster behind, and report nothing.
			if end, limited := t.Deadline(); limited && time.Until(end) < d.duration {
				t.Skipf("%v are left, and it needs %v: give a longer -timeout",
					time.Until(end).Round(time.Second), d.duration)
			}
			t.Cleanup(func() {
				w.t = t
				if t.Failed() {
					w.collectDiagnostics()
				}
			})
			if !d.ownSetup {
				w.ensureHealthy()
			}
			ready := time.Now()
			d.play(w)
			t.Logf("%s: %v, and %v to make the cluster healthy", d.name, time.Since(ready).Round(100*time.Millisecond),
				ready.Sub(began).Round(100*time.Millisecond))
		})
	}
}

// resetHistory begins a new history of writes, at the start or after the data was wiped.
func (w *testEnv) resetHistory() {
	w.history = history.New(fmt.Sprintf("e2e-%08x-", rand.Uint32()))
}

// ensureHealthy makes sure that all ten pods are ready and a proposer leads. It repairs what an earlier drill has
// broken, and redeploys everything if that fails.
func (w *testEnv) ensureHealthy() {
	w.t.Helper()
	if w.kube == nil {
		w.ensureCluster()
	}
	if w.healthy() {
		// A drill that was killed may have left the admission policy removed.
		if p := w.tryKubectl("get", "validatingadmissionpolicybinding", policyName, "-o", "name"); p.exit != 0 {
			w.deploy()
		}
		return
	}
	if p := w.tryKubectl("get", "deployment", "-o", "name"); p.exit == 0 &&
		len(strings.Fields(p.stdout)) == len(nodeIDs) {
		w.t.Log("the cluster is unhealthy: scaling up again")
		w.kubectl("scale", "--replicas=1", "deployment", "--all")
		for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Second) {
			if w.healthy() {
				return
			}
		}
	}
	w.t.Log("the cluster is unhealthy: redeploying without the data")
	w.wipe()
	w.deploy()
	w.runStartScript()
	if !w.healthy() {
		w.t.Fatalf("the cluster is unhealthy after a fresh deployment: %v are ready", w.readyNodes())
	}
}

func (w *testEnv) healthy() bool {
	w.t.Helper()
	if len(w.readyNodes()) != len(nodeIDs) {
		return false
	}
	l, leads := w.currentLeader()
	return leads && l.Answering == len(nodesOf(paxos.AcceptorRole))
}

// scriptLimit bounds a script. The longest case is a build of the image on a slow host.
const scriptLimit = 10 * time.Minute

func (w *testEnv) deploy(options ...string) commandResult {
	w.t.Helper()
	line := []string{"scripts/deploy-paxos-k8s.sh", "--cluster", clusterName, "--lang", "en"}
	return w.mustRun(scriptLimit, append(line, options...)...)
}

func (w *testEnv) runStartScript() commandResult {
	w.t.Helper()
	return w.mustRun(scriptLimit, "scripts/run.sh", "--context", kubectx, "--lang", "en")
}

// ensureEmptyCluster makes sure that there is a cluster, and nothing deployed to it.
func (w *testEnv) ensureEmptyCluster() {
	w.t.Helper()
	w.ensureCluster()
	if p := w.tryKubectl("get", "namespace", namespace, "--ignore-not-found", "-o", "name"); p.stdout != "" {
		// A failed drill of the chart leaves Helm's namespace, which the script would refuse.
		w.kubectl("label", "--overwrite", "namespace", namespace, "app.kubernetes.io/part-of=paxos")
		w.wipe()
	}
}

// wipe removes the deployment, including its data.
func (w *testEnv) wipe() {
	w.t.Helper()
	w.mustRun(scriptLimit, "scripts/cleanup-paxos-k8s.sh", "--context", kubectx, "--yes", "--lang", "en")
	w.resetHistory()
}
