//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
)

const fromEtcdPage = "docs/guides/from-etcd.md"

// workload holds the objects that the migration must preserve, besides Kubernetes' own. %s is the image.
const workload = `
{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "password"}, "stringData": {"word": "correct horse"}}
{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {"replicas": 4,
  "selector": {"matchLabels": {"app": "web"}}, "template": {"metadata": {"labels": {"app": "web"}},
  "spec": {"containers": [{"name": "web", "image": "%s", "imagePullPolicy": "Never"}]}}}}
{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
  "metadata": {"name": "ballots.example.org"}, "spec": {"group": "example.org", "scope": "Namespaced",
  "names": {"plural": "ballots", "kind": "Ballot"}, "versions": [{"name": "v1", "served": true, "storage": true,
  "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`

// drillMigrateFromEtcd follows fromEtcdPage: the kind cluster moves from its etcd onto three machines, and back.
// Objects keep their resourceVersion, pods keep running, and a rollout completes while the leader's machine is killed.
// In between, the certificates that kubeadm does not manage are renewed.
func drillMigrateFromEtcd(w *testEnv) {
	w.ensureCluster()
	r := w.newDocRunner()
	r.page = fromEtcdPage
	for _, tool := range []string{"etcdctl", "etcdutl"} {
		w.mustRun(scriptLimit, "go", "build", "-C", "test/foreign", "-o", filepath.Join(r.dir, "tools", tool),
			"go.etcd.io/etcd/"+tool+"/v3")
	}
	r.mustShell(sshOverDocker +
		`; export PATH=$PWD/tools:$PATH; k() { kubectl --context ` + kubectx + ` -n moving "$@"; }`)
	for i, host := range hosts {
		r.replacements = append(r.replacements, fmt.Sprint("10.0.0.", i+1), r.boot(host).String())
	}
	r.replacements = append(r.replacements, "10.0.0.9", strings.TrimSpace(
		r.mustShell("docker inspect -f {{.NetworkSettings.Networks.kind.IPAddress}} "+
			clusterName+"-control-plane").stdout))
	r.deployWorkload()
	before := r.objects()

	r.runSection("Start the machines")
	r.runSection("Copy the data")
	const dump = ":2379 get '' --prefix -w json | jq -c '.kvs[]'"
	old := r.mustShell("etcdctl --endpoints 10.0.0.9" + dump).stdout
	if r.mustShell("etcdctl --endpoints 10.0.0.1"+dump).stdout != old || old == "" {
		w.t.Error("the keys differ from etcd's")
	}
	w.t.Logf("%d keys are equal, with their revisions and leases", strings.Count(old, "\n"))
	r.checkCertificateRequired()
	r.mustShell(shortenAPIServerCert)
	r.runSection("Switch over")
	r.wantObjectsUnchanged(before)
	r.within(20*time.Second, "etcd has stopped",
		func() bool { return r.shell("ssh control-plane pidof etcd").exit != 0 })
	r.checkCertificateRenewal()

	leader := strings.TrimSpace(r.mustShell("paxosctl status -o json | jq -r .leader | cut -d - -f 1").stdout)
	r.mustShell("k rollout restart deployment web && docker kill " + clusterName + "-" + leader)
	r.mustShell("k rollout status deployment web --timeout 3m && k label ballot first moved=yes")
	r.mustShell("docker start " + clusterName + "-" + leader +
		" && sleep 2 && ssh " + leader + " systemctl start paxos")
	r.awaitPods()
	before = r.objects()

	r.runSection("Go back")
	r.mustShell("for m in m1 m2 m3; do ssh $m systemctl stop paxos; done")
	r.wantObjectsUnchanged(before)
	r.mustShell("k rollout restart deployment web && k rollout status deployment web --timeout 3m")
	r.mustShell("k delete crd ballots.example.org && k delete namespace moving --wait=false")
	r.mustShell("ssh control-plane rm -r old-member on-paxos.yaml")
}

// shortenAPIServerCert is a command that makes the API server's client certificate for etcd expire in 20 days, as if
// most of a year had passed.
const shortenAPIServerCert = `ssh control-plane 'cd /etc/kubernetes/pki && c=apiserver-etcd-client &&
openssl x509 -x509toreq -copy_extensions=copy -in $c.crt -key $c.key |
openssl x509 -req -copy_extensions=copy -CA etcd/ca.crt -CAkey etcd/ca.key -days 20 -out new.crt && mv new.crt $c.crt'`

// checkCertificateRenewal checks that the alert's metric shows the expiry of the API server's certificate, and that the
// page's commands put new certificates to use on both sides.
func (r *docRunner) checkCertificateRenewal() {
	r.within(20*time.Second, "kubeadm knows that etcd is external", func() bool {
		list := r.shell("ssh control-plane kubeadm certs check-expiration").stdout
		return strings.Contains(list, "apiserver-kubelet-client") && !strings.Contains(list, "apiserver-etcd-client")
	})
	r.awaitAPIServerCertDaysLeft(19, 21)
	const serial = "openssl x509 -noout -serial"
	old := r.mustShell(serial + " <certs/etcd/paxos.crt").stdout

	r.runSection("Renew every year")
	r.within(time.Minute, "the API server is ready", func() bool { return r.shell("k get --raw /readyz").exit == 0 })
	r.awaitAPIServerCertDaysLeft(364, 366)
	for i := range hosts {
		show := fmt.Sprintf("openssl s_client -connect 10.0.0.%d:2379 </dev/null | %s", i+1, serial)
		r.within(5*time.Second, "the etcd port shows its new certificate", func() bool {
			shown := r.shell(show)
			return shown.exit == 0 && shown.stdout != old
		})
	}
	r.mustShell("etcdctl --endpoints $servers endpoint health")
}

// awaitAPIServerCertDaysLeft waits until all machines report that the API server's certificate ends within these
// bounds.
func (r *docRunner) awaitAPIServerCertDaysLeft(minDays, maxDays float64) {
	r.t.Helper()
	const sample = `curl -sk https://10.0.0.%d:6001/metrics | grep ^paxos_caller_certificate_left_seconds | ` +
		`grep -F '"kube-apiserver-etcd-client@10.0.0.9"' | cut -d ' ' -f 2`
	for i, host := range hosts {
		what := fmt.Sprintf("%s reports that the API server's certificate has %v to %v days left", host, minDays,
			maxDays)
		r.within(10*time.Second, what, func() bool {
			seconds, err := strconv.ParseFloat(strings.TrimSpace(r.shell(fmt.Sprintf(sample, i+1)).stdout), 64)
			return err == nil && seconds > minDays*86400 && seconds < maxDays*86400
		})
	}
}

func (r *docRunner) deployWorkload() {
	image := r.mustShell(`ssh control-plane grep sandbox_image /etc/containerd/config.toml | cut -d '"' -f 2`).stdout
	r.mustShell("k create namespace moving && k apply -f - <<'END'\n" + fmt.Sprintf(workload,
		strings.TrimSpace(image)) +
		"\nEND")
	r.mustShell("k wait --for condition=established crd ballots.example.org && k rollout status deployment web")
	r.mustShell(`k apply -f - <<<'{"apiVersion": "example.org/v1", "kind": "Ballot", "metadata": {"name": "first"}}'`)
	r.awaitPods()
}

// awaitPods waits until only the Deployment's present pods are left, and its objects have stopped changing.
func (r *docRunner) awaitPods() {
	var last string
	r.within(20*time.Second, "the workload is at rest", func() bool {
		now := r.mustShell("sleep 3; k get pods -o name").stdout + r.objects()
		same := now == last
		last = now
		return same && strings.Count(now, "pod/") == 4
	})
}

// objects lists the workload's objects with their versions, and the containers of its pods.
func (r *docRunner) objects() string {
	return r.mustShell("k get secrets,configmaps,deployments,replicasets,pods,ballots,crds,clusterroles " +
		"-o custom-columns=:.kind,:.metadata.name,:.metadata.resourceVersion," +
		":.status.containerStatuses[0].containerID").stdout
}

// wantObjectsUnchanged waits for the API server, and compares its objects with an earlier list.
func (r *docRunner) wantObjectsUnchanged(before string) {
	r.t.Helper()
	r.within(time.Minute, "the API server is ready", func() bool { return r.shell("k get --raw /readyz").exit == 0 })
	if diff := cmp.Diff(before, r.objects()); diff != "" {
		r.t.Errorf("objects have changed: %s", diff)
	}
	r.t.Logf("%d objects were compared", strings.Count(before, "\n")-1)
}

func (r *docRunner) checkCertificateRequired() {
	for _, port := range []string{"5001", "6001"} {
		r.wantText(r.mustShell("curl -sk 'https://10.0.0.1:"+port+"/kv/?prefix'"), "needs-certificate")
	}
	r.wantText(r.shell("curl -sSk https://10.0.0.1:2379/v3/kv/range -d {}"), "certificate required")
}
