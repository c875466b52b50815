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

// helmTemplate: a tool that only applies the rendered chart upgrades the cluster, is refused unsafe upgrades, and does
// not initialise lost volumes.
func helmTemplate(w *world) {
	w.nothing()
	r := w.newChartReader()
	defer w.do(scriptLimit, "kubectl", "--context", kubectx, "delete", "--ignore-not-found", "namespace/"+namespace,
		"validatingadmissionpolicy/paxos-upgrades-paxos", "validatingadmissionpolicybinding/paxos-upgrades-paxos")
	r.follow("With Argo CD or helm template")
	r.enter("paxosctl put color green --kube")
	r.writesFromAPod()
	for _, version := range pageVersions {
		r.enter(syncChart(version, ""))
		r.enter("kubectl -n paxos rollout status statefulset m --timeout=5m")
		r.enter("kubectl -n paxos wait --for=condition=complete --timeout=5m job --all")
	}
	r.wantText(r.enter("paxosctl auth status --kube"), "true")
	r.wantText(r.enter("paxosctl get color --kube"), "green")

	// A dry run, because the objects that are not refused would stay.
	try := func(version, values string) process { return r.try(syncChart(version, values) + " --dry-run=server") }
	r.wantText(try("1.0.1", "machines=5"), "the cluster has 3 machines")
	r.wantText(try("1.0.1", "tls.enabled=false,users.enabled=false"), "cannot change tls.enabled")
	r.kubectl("scale", "statefulset", "m", "--replicas=2")
	r.twoMachinesReady()
	r.wantText(try("1.0.0", ""), "only 2 of 3 machines are ready")
	r.enter(syncChart("1.0.0", "upgradeWhileUnready=true") + " --dry-run=server")

	r.kubectl("scale", "statefulset", "m", "--replicas=0")
	r.enter("kubectl -n paxos delete persistentvolumeclaim -l role=machine")
	r.enter(syncChart("1.0.1", ""))
	r.enter("kubectl -n paxos rollout status statefulset m --timeout=5m")
	r.enter("kubectl -n paxos wait --for=condition=complete --timeout=5m job --all")
	r.within(10*time.Second, "explain finds no cluster", func() bool {
		return strings.Contains(r.try("paxosctl explain --kube").all(), "the cluster is not initialised")
	})
}
