//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/kind/pkg/cluster/nodeutils"

	"paxos/paxos"
)

// drillFreshDeploy starts without a cluster. Two commands must yield ten ready pods and a leader, and repeating them
// must change nothing.
func drillFreshDeploy(w *testEnv) {
	w.must(kindProvider().Delete(clusterName, kubeconfig))
	w.resetHistory()
	began := time.Now()
	deployed := w.deploy()
	w.t.Logf("deploy-paxos-k8s.sh: %v", deployed.took.Round(100*time.Millisecond))
	run := w.runStartScript()
	w.t.Logf("run.sh: %v; in total %v", run.took.Round(100*time.Millisecond),
		time.Since(began).Round(100*time.Millisecond))
	w.ensureCluster()
	if !w.healthy() {
		w.t.Fatalf("ready nodes = %v, want ten and a leader: %v", w.readyNodes(), run)
	}
	if leader := w.awaitLeader(); !strings.Contains(run.stdout, string(leader.Node)) {
		w.t.Errorf("%s leads, and run.sh does not say so: %v", leader.Node, run)
	}
	if requiringCerts := w.nodesRequiringCerts(); len(requiringCerts) != len(nodeIDs) {
		w.t.Errorf("only %v require a certificate, want all nodes of a new cluster", requiringCerts)
	}

	before := w.objects()
	again, rerun := w.deploy(), w.runStartScript()
	w.t.Logf("again: %v and %v", again.took.Round(100*time.Millisecond), rerun.took.Round(100*time.Millisecond))
	after := w.objects()
	for object, fingerprint := range after {
		if was, known := before[object]; !known || was != fingerprint {
			w.t.Errorf("the second run changed %s: it was %q, it is %q", object, was, fingerprint)
		}
	}
	if len(after) != len(before) || len(after) < 40 {
		w.t.Errorf("%d objects before and %d after, want the same number, at least 40", len(before), len(after))
	}
}

// objects returns a fingerprint of each deployed object, which changes with an edit but not with its status. For pods
// it includes the restarts.
func (w *testEnv) objects() map[string]string {
	w.t.Helper()
	var list struct {
		Items []struct {
			Kind     string `json:"kind"`
			Metadata struct {
				Name            string `json:"name"`
				UID             string `json:"uid"`
				Generation      int    `json:"generation"`
				ResourceVersion string `json:"resourceVersion"`
			} `json:"metadata"`
		} `json:"items"`
	}
	p := w.kubectl("get", "deployments,services,configmaps,secrets,persistentvolumeclaims,poddisruptionbudgets,networkpolicies,"+
		"validatingadmissionpolicies,validatingadmissionpolicybindings", "-o", "json")
	w.must(json.Unmarshal([]byte(p.stdout), &list))
	found := map[string]string{}
	for _, o := range list.Items {
		fingerprint := fmt.Sprintf("%s generation %d", o.Metadata.UID, o.Metadata.Generation)
		if o.Metadata.Generation == 0 {
			fingerprint = o.Metadata.UID + " version " + o.Metadata.ResourceVersion
		}
		found[o.Kind+" "+o.Metadata.Name] = fingerprint
	}
	for pod, restarts := range w.restartCounts() {
		found["Pod "+pod] = fmt.Sprint(restarts)
	}
	return found
}

// buildRelabeledImage makes another image of the same programs for a drill, and loads it. It starts from the image that
// the deploy script built, because the pods' image may no longer exist on this host.
func (w *testEnv) buildRelabeledImage(drill string) (image string) {
	w.t.Helper()
	image = "paxos:e2e-" + drill
	p := w.run(scriptLimit, fmt.Sprintf("FROM paxos:local\nLABEL drill=%d\n", time.Now().UnixNano()), "docker", "build", "--quiet", "--tag", image, "-")
	if p.exit != 0 {
		w.t.Fatal(p)
	}
	w.loadImage(image)
	return image
}

// loadImage copies an image from Docker to the cluster's nodes.
func (w *testEnv) loadImage(image string) {
	w.t.Helper()
	archive := filepath.Join(w.t.TempDir(), "image.tar")
	w.mustRun(scriptLimit, "docker", "save", "--output", archive, image)
	w.loadArchive(archive)
}

func (w *testEnv) loadArchive(archive string) {
	w.t.Helper()
	nodes, err := kindProvider().ListInternalNodes(clusterName)
	w.must(err)
	for _, n := range nodes {
		f, err := os.Open(archive)
		w.must(err)
		w.must(nodeutils.LoadImageArchive(n, f))
		w.must(f.Close())
	}
}

func (w *testEnv) image(id paxos.NodeID) string {
	w.t.Helper()
	return w.kubectl("get", "deployment", string(id), "-o", "jsonpath={.spec.template.spec.containers[0].image}").stdout
}

// drillCleanup checks that the cleanup script keeps the data on request, and otherwise deletes everything.
func drillCleanup(w *testEnv) {
	l := w.startWriters(4)
	l.awaitMoreWrites(200)
	l.stop()
	p := w.mustRun(scriptLimit, "scripts/cleanup-paxos-k8s.sh", "--context", kubectx, "--keep-data", "--yes", "--lang",
		"en")
	w.t.Logf("cleaned up, data kept, in %v", p.took.Round(100*time.Millisecond))
	if n := len(w.pods()); n > 0 {
		w.t.Errorf("%d nodes have pods after the cleanup", n)
	}
	w.deploy()
	w.runStartScript()
	w.checkNoWriteLost()
	w.wipe()
	if p := w.tryKubectl("get", "namespace", namespace, "--ignore-not-found", "-o", "name"); p.exit != 0 || p.stdout != "" {
		w.t.Errorf("the namespace is still there: %v", p)
	}
	if p := w.tryKubectl("get", "validatingadmissionpolicies,validatingadmissionpolicybindings", "-o",
		"name"); strings.Contains(p.stdout, policyName) {
		w.t.Errorf("the policy is still there: %v", p)
	}
}

// drillOverlays checks that the API server accepts base and every overlay without a warning, in an empty namespace. It
// must refuse a pod that exceeds the profile "restricted".
func drillOverlays(w *testEnv) {
	w.ensureEmptyCluster()
	w.mustRun(kubectlLimit, "kubectl", "--context", kubectx, "apply", "-f",
		filepath.Join("k8s", "base", "namespace.yaml"))
	defer w.wipe()
	list := []string{filepath.Join("k8s", "base")}
	dirs, err := os.ReadDir(filepath.Join(root, "k8s", "overlays"))
	w.must(err)
	for _, d := range dirs {
		list = append(list, filepath.Join("k8s", "overlays", d.Name()))
	}
	if len(list) < 5 {
		w.t.Errorf("found only the overlays %v", list)
	}
	for _, overlay := range list {
		p := w.run(kubectlLimit, "", "kubectl", "--context", kubectx, "apply", "-k", overlay, "--dry-run=server", "--warnings-as-errors")
		if p.exit != 0 || strings.Contains(p.stderr, "Warning") {
			w.t.Errorf("the overlay must be accepted without a warning: %v", p)
		}
		w.t.Logf("%s: %d objects accepted in %v", overlay, strings.Count(p.stdout, "\n"), p.took.Round(100*time.Millisecond))
	}
	for _, more := range []string{`"securityContext":{"privileged":true},`, `"securityContext":{"runAsUser":0},`, ""} {
		pod := fmt.Sprintf(`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"intruder"},"spec":{"containers":[{%s"name":"c","image":"c"}]}}`, more)
		p := w.run(kubectlLimit, pod, "kubectl", "--context", kubectx, "--namespace", namespace, "create", "--dry-run=server", "-f", "-")
		if p.exit == 0 || !strings.Contains(p.stderr, "restricted") {
			w.t.Errorf("a pod with %q must be refused: %v", more, p)
		}
	}
}

// drillDeleteCluster checks that the cleanup script also deletes the cluster on request.
func drillDeleteCluster(w *testEnv) {
	if os.Getenv("PAXOS_E2E_KEEP") == "1" {
		w.t.Log("PAXOS_E2E_KEEP=1: the cluster is left")
		return
	}
	w.ensureCluster()
	w.mustRun(scriptLimit, "scripts/cleanup-paxos-k8s.sh", "--cluster", clusterName, "--delete-cluster", "--yes",
		"--lang", "en")
	names, err := kindProvider().List()
	w.must(err)
	if slices.Contains(names, clusterName) {
		w.t.Errorf("the cluster %s is still there", clusterName)
	}
}
