//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"time"
)

// syncChart returns the command that applies a version of the chart with further values.
func syncChart(version, values string) string {
	return fmt.Sprintf("helm template paxos paxos-%s.tgz -n paxos --set renderOnly=true,tls.enabled=true "+
		"--set users.enabled=true,backup.enabled=true --set %q | kubectl -n paxos apply -f -", version, values)
}

// drillHelmTemplate acts as a tool that only applies the rendered chart. Upgrades must work, unsafe upgrades must be
// refused, and lost volumes must not be initialised.
func drillHelmTemplate(w *testEnv) {
	w.ensureEmptyCluster()
	r := w.newChartRunner()
	defer w.mustRun(scriptLimit, "kubectl", "--context", kubectx, "delete", "--ignore-not-found",
		"namespace/"+namespace,
		"validatingadmissionpolicy/paxos-upgrades-paxos", "validatingadmissionpolicybinding/paxos-upgrades-paxos")
	r.runSection("With Argo CD or helm template")
	r.mustShell("paxosctl put color green --kube")
	r.checkWriteFromPod()
	for _, version := range pageVersions {
		r.mustShell(syncChart(version, ""))
		r.mustShell("kubectl -n paxos rollout status statefulset m --timeout=5m")
		r.mustShell("kubectl -n paxos wait --for=condition=complete --timeout=5m job --all")
	}
	r.wantText(r.mustShell("paxosctl auth status --kube"), "true")
	r.wantText(r.mustShell("paxosctl get color --kube"), "green")

	// Use a dry run, because the objects that are not refused would otherwise be applied.
	try := func(version, values string) commandResult {
		return r.shell(syncChart(version, values) + " --dry-run=server")
	}
	r.wantText(try("1.0.1", "machines=5"), "the cluster has 3 machines")
	r.wantText(try("1.0.1", "tls.enabled=false,users.enabled=false"), "cannot change tls.enabled")
	r.kubectl("scale", "statefulset", "m", "--replicas=2")
	r.awaitTwoMachinesReady()
	r.wantText(try("1.0.0", ""), "only 2 of 3 machines are ready")
	r.mustShell(syncChart("1.0.0", "upgradeWhileUnready=true") + " --dry-run=server")

	r.kubectl("scale", "statefulset", "m", "--replicas=0")
	r.mustShell("kubectl -n paxos delete persistentvolumeclaim -l role=machine")
	r.mustShell(syncChart("1.0.1", ""))
	r.mustShell("kubectl -n paxos rollout status statefulset m --timeout=5m")
	r.mustShell("kubectl -n paxos wait --for=condition=complete --timeout=5m job --all")
	r.within(10*time.Second, "explain finds no cluster", func() bool {
		return strings.Contains(r.shell("paxosctl explain --kube").output(), "the cluster is not initialised")
	})
}
