//go:build e2e

package e2e

import (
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

// chart: by the commands of installPage, Helm installs a closed cluster, upgrades it and rolls it back without a failed
// write, and installs it again on its old volumes.
func chart(w *world) {
	w.nothing()
	r := w.newChartReader()
	o := w.outsiderAtPods()
	r.follow("With Helm")
	o.TryAll()
	w.exposeClients()
	w.refusesOutsiders()
	r.writesFromAPod()
	undo := w.asProgram("https")
	l := w.write(4)
	l.goesOn(20)
	r.follow("Upgrade the chart")
	r.enter(helmUpgrade + " --set settings.PAXOS_TICK=broken")
	w.twoMachinesReady()
	w.wantText(r.try(helmUpgrade), "only 2 of 3 machines are ready")
	r.enter(helmRollback)
	w.machinesReady(20 * time.Second)
	o.TryAll()
	o.Stop()
	l.end()
	l.allAcknowledged()
	w.judgeRead()
	undo()
	w.wantText(w.kubectl("events", "--for", "pod/m-1"), "paxos:1.0.1")
	w.wantText(w.kubectl("exec", "m-1", "--", "node", "--version"), "1.0.0")

	w.wantText(r.follow("Restore into the chart"), "green")
	r.enter("helm upgrade paxos paxos-1.0.0.tgz -n restored --reuse-values")
	w.kubectl("delete", "namespace", "restored", "--wait=false")
	r.refusesUnsafeChanges()
	r.installsAgain()
	r.neverInitialisesOverData()
	w.do(scriptLimit, "kubectl", "--context", kubectx, "delete", "namespace", namespace)
	w.forget()
	r.upgradesTheLastReleasesChart()
}

// newChartReader returns a reader whose cluster has the images.
func (w *world) newChartReader() *reader {
	r := w.newReader()
	for _, version := range pageVersions {
		w.loadArchive(filepath.Join(r.dir, fmt.Sprintf("paxos_%s_image_%s.tar", version, runtime.GOARCH)))
	}
	return r
}

// upgradesTheLastReleasesChart shows that no immutable field has changed, and that no new value is required. The
// release stays open, until it is closed.
func (r *reader) upgradesTheLastReleasesChart() {
	defer r.do(scriptLimit, "kubectl", "--context", kubectx, "delete", "namespace", namespace)
	tree := release.Last().Tree(r.t)
	r.enter(fmt.Sprintf("helm install paxos %q -n paxos --create-namespace --wait "+
		"--set backup.enabled=true,image.tag=%s",
		filepath.Join(tree, "packaging", "chart"), strings.TrimPrefix(r.releasedImage(tree), "paxos:")))
	r.enter("paxosctl put color green --kube")
	r.enter(helmUpgrade + " --reuse-values --wait --set image.tag=1.0.1")
	r.wantText(r.enter("paxosctl get color --kube"), "green")
	r.kubectl("get", "--raw", "/api/v1/namespaces/paxos/services/client:6001/proxy/kv/color")
	r.enter(helmUpgrade + " --reset-then-reuse-values --wait")
	r.wantText(r.enter("paxosctl explain --kube"), "access: open")
	r.closesTheCluster()
}

func (w *world) twoMachinesReady() {
	w.t.Helper()
	w.kubectl("wait", "--for=jsonpath={.status.readyReplicas}=2", "--timeout=55s", "statefulset/m")
}

func (r *reader) refusesUnsafeChanges() {
	r.wantText(r.try(helmUpgrade+" --set machines=5"), "the cluster has 3 machines")
	r.wantText(r.try(helmUpgrade+" --set tls.enabled=false"), "cannot turn tls.enabled off")
	r.kubectl("patch", "statefulset", "m", "--patch", `{"spec":{"replicas":2,"ordinals":{"start":2}}}`)
	r.kubectl("wait", "--for=delete", "pod/m-1")
	r.wantText(r.try(helmRollback), "paxos-pre-rollback")
	r.wantText(r.kubectl("logs", "job/paxos-pre-rollback"), "the quorum needs m-3")
}

func (r *reader) installsAgain() {
	r.wantText(r.follow("Install again"), "green")
	// The machines of this upgrade get ready only if it keeps the keys. It also makes a new password for programs.
	r.kubectl("delete", "secret", "paxos-program")
	r.enter(helmUpgrade + " --reset-then-reuse-values --wait --set etcd.enabled=true,consul.enabled=true," +
		"dns.enabled=true,checkNetworks={10.244.0.0/16}")
	r.writesFromAPod()
	r.findsAService()
	r.wantText(r.enter("paxosctl auth status --kube"), "true")
	const etcd = "/api/v1/namespaces/paxos/services/https:etcd:etcd/proxy"
	r.wantText(r.kubectl("get", "--raw", etcd+"/version"), "etcdserver")
	r.enter("helm test paxos -n paxos")
	r.kubectl("create", "job", "--from=cronjob/backup", "backup-now")
	r.kubectl("wait", "--for=condition=complete", "--timeout=55s", "job/backup-now")
}

// findsAService asks the Service dns from the cluster's node.
func (r *reader) findsAService() {
	r.try("paxosctl service run web --port 80 --address 10.1.2.3 --ttl 5m --kube -- sh -c 'kill -9 $PPID'")
	address := r.kubectl("get", "service", "dns", "-o", "jsonpath={.spec.clusterIP}").stdout
	const query = `id\0\0\0\1\0\0\0\0\0\0\3web\7service\6consul\0\0\1\0\1` // for the A records
	ask := fmt.Sprintf(`exec 3<>/dev/udp/%s/8600; printf '%s' >&3; timeout 2 dd bs=512 count=1 status=none <&3 |
		tail -c 4 | od -An -tu1`, address, query)
	r.within(10*time.Second, "DNS has the service", func() bool {
		answer := r.run(scriptLimit, "", "docker", "exec", name+"-control-plane", "bash", "-c", ask)
		return strings.Join(strings.Fields(answer.stdout), ".") == "10.1.2.3"
	})
}

// neverInitialisesOverData installs on one old volume and two empty ones, which would be a quorum.
func (r *reader) neverInitialisesOverData() {
	r.enter(helmUninstall)
	r.kubectl("delete", "persistentvolumeclaim", "data-m-1", "data-m-2")
	r.wantText(r.try(helmInstall+" --set machines=5"), "belongs to 3 machines")
	r.wantText(r.try(helmInstall+" --timeout 40s"), "paxos-post-install")
	r.t.Log(r.kubectl("logs", "-l", "job-name=paxos-post-install", "-c", "init", "--ignore-errors").stdout)
	r.wantText(r.try("paxosctl explain --kube"), "paxosctl recover")
}
