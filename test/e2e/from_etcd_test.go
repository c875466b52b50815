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

// workload is what moves, besides Kubernetes' own objects. %s is the image.
const workload = `
{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "password"}, "stringData": {"word": "correct horse"}}
{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {"replicas": 4,
  "selector": {"matchLabels": {"app": "web"}}, "template": {"metadata": {"labels": {"app": "web"}},
  "spec": {"containers": [{"name": "web", "image": "%s", "imagePullPolicy": "Never"}]}}}}
{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
  "metadata": {"name": "ballots.example.org"}, "spec": {"group": "example.org", "scope": "Namespaced",
  "names": {"plural": "ballots", "kind": "Ballot"}, "versions": [{"name": "v1", "served": true, "storage": true,
  "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`

// fromEtcd: by the commands of fromEtcdPage, the kind cluster moves from its etcd onto three machines, and back.
// Objects keep their resourceVersion, pods keep running, and a rollout completes while the leader's machine is killed.
// In between, the certificates that kubeadm leaves alone are renewed.
func fromEtcd(w *world) {
	w.up()
	r := w.newReader()
	r.page = fromEtcdPage
	for _, tool := range []string{"etcdctl", "etcdutl"} {
		w.do(scriptLimit, "go", "build", "-C", "test/foreign", "-o", filepath.Join(r.dir, "tools", tool),
			"go.etcd.io/etcd/"+tool+"/v3")
	}
	r.enter(overDocker + `; export PATH=$PWD/tools:$PATH; k() { kubectl --context ` + kubectx + ` -n moving "$@"; }`)
	for i, host := range hosts {
		r.changes = append(r.changes, fmt.Sprint("10.0.0.", i+1), r.boot(host).String())
	}
	r.changes = append(r.changes, "10.0.0.9", strings.TrimSpace(
		r.enter("docker inspect -f {{.NetworkSettings.Networks.kind.IPAddress}} "+name+"-control-plane").stdout))
	r.deployWorkload()
	before := r.objects()

	r.follow("Start the machines")
	r.follow("Copy the data")
	const dump = ":2379 get '' --prefix -w json | jq -c '.kvs[]'"
	old := r.enter("etcdctl --endpoints 10.0.0.9" + dump).stdout
	if r.enter("etcdctl --endpoints 10.0.0.1"+dump).stdout != old || old == "" {
		w.t.Error("the keys differ from etcd's")
	}
	w.t.Logf("%d keys are equal, with their revisions and leases", strings.Count(old, "\n"))
	r.refusesCallersWithoutACertificate()
	r.enter(shortenAPIServersCertificate)
	r.follow("Switch over")
	r.keeps(before)
	r.within(20*time.Second, "etcd has stopped", func() bool { return r.try("ssh control-plane pidof etcd").exit != 0 })
	r.renewsCertificates()

	leader := strings.TrimSpace(r.enter("paxosctl status -o json | jq -r .leader | cut -d - -f 1").stdout)
	r.enter("k rollout restart deployment web && docker kill " + name + "-" + leader)
	r.enter("k rollout status deployment web --timeout 3m && k label ballot first moved=yes")
	r.enter("docker start " + name + "-" + leader + " && sleep 2 && ssh " + leader + " systemctl start paxos")
	r.awaitPods()
	before = r.objects()

	r.follow("Go back")
	r.enter("for m in m1 m2 m3; do ssh $m systemctl stop paxos; done")
	r.keeps(before)
	r.enter("k rollout restart deployment web && k rollout status deployment web --timeout 3m")
	r.enter("k delete crd ballots.example.org && k delete namespace moving --wait=false")
	r.enter("ssh control-plane rm -r old-member on-paxos.yaml")
}

// shortenAPIServersCertificate leaves it 20 days, as if most of a year had passed.
const shortenAPIServersCertificate = `ssh control-plane 'cd /etc/kubernetes/pki && c=apiserver-etcd-client &&
openssl x509 -x509toreq -copy_extensions=copy -in $c.crt -key $c.key |
openssl x509 -req -copy_extensions=copy -CA etcd/ca.crt -CAkey etcd/ca.key -days 20 -out new.crt && mv new.crt $c.crt'`

// renewsCertificates checks that the metric behind the alert sees the API server's certificate end, and that the
// page's commands put new certificates to use on both sides.
func (r *reader) renewsCertificates() {
	r.within(20*time.Second, "kubeadm knows that etcd is external", func() bool {
		list := r.try("ssh control-plane kubeadm certs check-expiration").stdout
		return strings.Contains(list, "apiserver-kubelet-client") && !strings.Contains(list, "apiserver-etcd-client")
	})
	r.awaitAPIServersDaysLeft(19, 21)
	const serial = "openssl x509 -noout -serial"
	old := r.enter(serial + " <certs/etcd/paxos.crt").stdout

	r.follow("Renew every year")
	r.within(time.Minute, "the API server is ready", func() bool { return r.try("k get --raw /readyz").exit == 0 })
	r.awaitAPIServersDaysLeft(364, 366)
	for i := range hosts {
		show := fmt.Sprintf("openssl s_client -connect 10.0.0.%d:2379 </dev/null | %s", i+1, serial)
		r.within(5*time.Second, "the etcd port shows its new certificate", func() bool {
			shown := r.try(show)
			return shown.exit == 0 && shown.stdout != old
		})
	}
	r.enter("etcdctl --endpoints $servers endpoint health")
}

// awaitAPIServersDaysLeft waits until all machines report that the API server's certificate ends within these bounds.
func (r *reader) awaitAPIServersDaysLeft(least, most float64) {
	r.t.Helper()
	const sample = `curl -sk https://10.0.0.%d:6001/metrics | grep ^paxos_caller_certificate_left_seconds | ` +
		`grep -F '"kube-apiserver-etcd-client@10.0.0.9"' | cut -d ' ' -f 2`
	for i, host := range hosts {
		what := fmt.Sprintf("%s gives the API server's certificate %v to %v days", host, least, most)
		r.within(10*time.Second, what, func() bool {
			seconds, err := strconv.ParseFloat(strings.TrimSpace(r.try(fmt.Sprintf(sample, i+1)).stdout), 64)
			return err == nil && seconds > least*86400 && seconds < most*86400
		})
	}
}

func (r *reader) deployWorkload() {
	image := r.enter(`ssh control-plane grep sandbox_image /etc/containerd/config.toml | cut -d '"' -f 2`).stdout
	r.enter("k create namespace moving && k apply -f - <<'END'\n" + fmt.Sprintf(workload, strings.TrimSpace(image)) +
		"\nEND")
	r.enter("k wait --for condition=established crd ballots.example.org && k rollout status deployment web")
	r.enter(`k apply -f - <<<'{"apiVersion": "example.org/v1", "kind": "Ballot", "metadata": {"name": "first"}}'`)
	r.awaitPods()
}

// awaitPods waits until only the Deployment's present pods are left, and its objects have stopped changing.
func (r *reader) awaitPods() {
	var last string
	r.within(20*time.Second, "the workload is at rest", func() bool {
		now := r.enter("sleep 3; k get pods -o name").stdout + r.objects()
		same := now == last
		last = now
		return same && strings.Count(now, "pod/") == 4
	})
}

// objects lists the workload's objects with their versions, and the containers of its pods.
func (r *reader) objects() string {
	return r.enter("k get secrets,configmaps,deployments,replicasets,pods,ballots,crds,clusterroles " +
		"-o custom-columns=:.kind,:.metadata.name,:.metadata.resourceVersion," +
		":.status.containerStatuses[0].containerID").stdout
}

// keeps waits for the API server, and compares its objects with an earlier list.
func (r *reader) keeps(before string) {
	r.t.Helper()
	r.within(time.Minute, "the API server is ready", func() bool { return r.try("k get --raw /readyz").exit == 0 })
	if diff := cmp.Diff(before, r.objects()); diff != "" {
		r.t.Errorf("objects have changed: %s", diff)
	}
	r.t.Logf("%d objects were compared", strings.Count(before, "\n")-1)
}

func (r *reader) refusesCallersWithoutACertificate() {
	for _, port := range []string{"5001", "6001"} {
		r.wantText(r.enter("curl -sk 'https://10.0.0.1:"+port+"/kv/?prefix'"), "needs-certificate")
	}
	r.wantText(r.try("curl -sSk https://10.0.0.1:2379/v3/kv/range -d {}"), "certificate required")
}
