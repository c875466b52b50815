//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"paxos/test/release"
)

const (
	helmInstall   = "helm install paxos paxos-1.0.0.tgz -n paxos"
	helmUpgrade   = "helm upgrade paxos paxos-1.0.1.tgz -n paxos"
	helmRollback  = "helm rollback paxos -n paxos --wait"
	helmUninstall = "helm uninstall paxos -n paxos --cascade foreground --wait"
)

// drillChart follows installPage. Helm installs a closed cluster (one that requires TLS and users), upgrades it and
// rolls it back without a failed write, and installs it again on its old volumes. Meanwhile an outsider, a caller
// without credentials, must always be refused.
func drillChart(w *testEnv) {
	w.ensureEmptyCluster()
	r := w.newChartRunner()
	o := w.startOutsiderAtPods()
	r.runSection("With Helm")
	o.TryAll()
	w.exposeClients()
	w.wantOutsidersRefused()
	r.checkWriteFromPod()
	undo := w.useProgramCredentials("https")
	l := w.startWriters(4)
	l.awaitMoreWrites(20)
	r.runSection("Upgrade the chart")
	r.mustShell(helmUpgrade + " --set settings.PAXOS_TICK=broken")
	w.awaitTwoMachinesReady()
	w.wantText(r.shell(helmUpgrade), "only 2 of 3 machines are ready")
	r.mustShell(helmRollback)
	w.awaitMachinesReady(20 * time.Second)
	o.TryAll()
	o.Stop()
	l.stop()
	l.wantAllAcknowledged()
	w.checkValuesReadByClient()
	undo()
	w.wantText(w.kubectl("events", "--for", "pod/m-1"), "paxos:1.0.1")
	w.wantText(w.kubectl("exec", "m-1", "--", "node", "--version"), "1.0.0")

	w.wantText(r.runSection("Restore into the chart"), "green")
	r.mustShell("helm upgrade paxos paxos-1.0.0.tgz -n restored --reuse-values")
	w.kubectl("delete", "namespace", "restored", "--wait=false")
	r.checkUnsafeChangesRefused()
	r.checkReinstall()
	r.checkNoInitOverData()
	w.mustRun(scriptLimit, "kubectl", "--context", kubectx, "delete", "namespace", namespace)
	w.resetHistory()
	r.checkUpgradeFromLastRelease()
}

// newChartRunner returns a docRunner, which runs the commands of installPage, and loads the releases' images into the
// cluster.
func (w *testEnv) newChartRunner() *docRunner {
	r := w.newDocRunner()
	for _, version := range pageVersions {
		w.loadArchive(filepath.Join(r.dir, fmt.Sprintf("paxos_%s_image_%s.tar", version, runtime.GOARCH)))
	}
	return r
}

// checkUpgradeFromLastRelease shows that no immutable field has changed, and that no new value is required. The upgrade
// must leave the cluster open, until checkUpgradesToClosedCluster turns on TLS and users.
func (r *docRunner) checkUpgradeFromLastRelease() {
	defer r.mustRun(scriptLimit, "kubectl", "--context", kubectx, "delete", "namespace", namespace)
	tree := release.Last().Tree(r.t)
	r.mustShell(fmt.Sprintf("helm install paxos %q -n paxos --create-namespace --wait "+
		"--set backup.enabled=true,tls.enabled=false,image.tag=%s",
		filepath.Join(tree, "packaging", "chart"), strings.TrimPrefix(r.releasedImage(tree), "paxos:")))
	r.mustShell("paxosctl put color green --kube")
	r.mustShell(helmUpgrade + " --reuse-values --wait --set image.tag=1.0.1")
	r.wantText(r.mustShell("paxosctl get color --kube"), "green")
	r.kubectl("get", "--raw", "/api/v1/namespaces/paxos/services/client:6001/proxy/kv/color")
	r.mustShell(helmUpgrade + " --reset-then-reuse-values --wait")
	r.wantText(r.mustShell("paxosctl explain --kube"), "access: open")
	r.checkUpgradesToClosedCluster()
}

func (w *testEnv) awaitTwoMachinesReady() {
	w.t.Helper()
	w.kubectl("wait", "--for=jsonpath={.status.readyReplicas}=2", "--timeout=55s", "statefulset/m")
}

func (r *docRunner) checkUnsafeChangesRefused() {
	r.wantText(r.shell(helmUpgrade+" --set machines=5"), "the cluster has 3 machines")
	r.wantText(r.shell(helmUpgrade+" --set tls.enabled=false"), "cannot turn tls.enabled off")
	r.kubectl("patch", "statefulset", "m", "--patch", `{"spec":{"replicas":2,"ordinals":{"start":2}}}`)
	r.kubectl("wait", "--for=delete", "pod/m-1")
	r.wantText(r.shell(helmRollback), "paxos-pre-rollback")
	r.wantText(r.kubectl("logs", "job/paxos-pre-rollback"), "the quorum needs m-3")
}

func (r *docRunner) checkReinstall() {
	r.wantText(r.runSection("Install again"), "green")
	// The machines become ready only if this upgrade keeps the keys. It also creates a new password for programs.
	r.kubectl("delete", "secret", "paxos-program")
	r.mustShell(helmUpgrade + " --reset-then-reuse-values --wait --set etcd.enabled=true,consul.enabled=true," +
		"dns.enabled=true,checkNetworks={10.244.0.0/16}")
	r.checkWriteFromPod()
	r.checkServiceDNS()
	r.wantText(r.mustShell("paxosctl auth status --kube"), "true")
	const etcd = "/api/v1/namespaces/paxos/services/https:etcd:etcd/proxy"
	r.wantText(r.kubectl("get", "--raw", etcd+"/version"), "etcdserver")
	r.mustShell("helm test paxos -n paxos")
	r.kubectl("create", "job", "--from=cronjob/backup", "backup-now")
	r.kubectl("wait", "--for=condition=complete", "--timeout=55s", "job/backup-now")
}

// checkAuthorityReplaced takes the steps for a stolen key. No revision that has the old keys may stay.
func (r *docRunner) checkAuthorityReplaced() {
	before, _ := r.programSecret()
	security := *r
	security.page, security.fence = "docs/operate/security.md", "text"
	security.runSection("Renew and replace", "With Helm")
	if after, _ := r.programSecret(); bytes.Equal(before["ca.crt"], after["ca.crt"]) {
		r.t.Error("the programs still trust the old authority")
	}
	if kept := r.kubectl("get", "secret", "-l", "owner=helm", "-o", "name").stdout; len(strings.Fields(kept)) != 1 {
		r.t.Errorf("want only Helm's newest revision, got:\n%s", kept)
	}
	r.checkWriteFromPod()
}

// checkServiceDNS registers a service, and looks it up at the Service dns from the cluster's node.
func (r *docRunner) checkServiceDNS() {
	r.shell("paxosctl service run web --port 80 --address 10.1.2.3 --ttl 5m --kube -- sh -c 'kill -9 $PPID'")
	address := r.kubectl("get", "service", "dns", "-o", "jsonpath={.spec.clusterIP}").stdout
	const query = `id\0\0\0\1\0\0\0\0\0\0\3web\7service\6consul\0\0\1\0\1` // for the A records
	ask := fmt.Sprintf(`exec 3<>/dev/udp/%s/8600; printf '%s' >&3; timeout 2 dd bs=512 count=1 status=none <&3 |
		tail -c 4 | od -An -tu1`, address, query)
	r.within(10*time.Second, "DNS has the service", func() bool {
		answer := r.run(scriptLimit, "", "docker", "exec", clusterName+"-control-plane", "bash", "-c", ask)
		return strings.Join(strings.Fields(answer.stdout), ".") == "10.1.2.3"
	})
}

// checkNoInitOverData installs on one old volume and two empty ones. The empty ones would be a quorum, but the chart
// must not initialise a new cluster.
func (r *docRunner) checkNoInitOverData() {
	r.mustShell(helmUninstall)
	r.kubectl("delete", "persistentvolumeclaim", "data-m-1", "data-m-2")
	r.wantText(r.shell(helmInstall+" --set machines=5"), "belongs to 3 machines")
	r.wantText(r.shell(helmInstall+" --timeout 40s"), "paxos-post-install")
	r.t.Log(r.kubectl("logs", "-l", "job-name=paxos-post-install", "-c", "init", "--ignore-errors").stdout)
	r.wantText(r.shell("paxosctl explain --kube"), "paxosctl recover")
}
