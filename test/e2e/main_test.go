//go:build e2e

package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/kind/pkg/cluster"
	"sigs.k8s.io/kind/pkg/cmd"
)

const (
	root        = "../.."
	clusterName = "paxos-e2e" // of the kind cluster
	kubectx     = "kind-" + clusterName
	namespace   = "paxos"
)

// kubeconfig is this test's own: the user's is neither read nor changed, by
// the test or by any program that it starts.
var kubeconfig string

func TestMain(m *testing.M) {
	os.Exit(func() int {
		if flag.Parse(); flag.Lookup("test.list").Value.String() != "" {
			return m.Run() // a list needs no Docker
		}
		if err := prepare(); err != nil {
			fmt.Fprintln(os.Stderr, "test/e2e:", err)
			return 1
		}
		return m.Run()
	}())
}

// prepare checks that the required tools exist, and sets the environment of all tests.
func prepare() error {
	for _, tool := range []string{"docker", "kubectl", "bash", "curl", "go"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("%s is needed and was not found (scripts/setup-kubernetes-wsl.sh installs it)", tool)
		}
	}
	if _, err := exec.LookPath("helm"); err != nil {
		return fmt.Errorf("the drill of the chart needs Helm: %w", err)
	}
	if out, err := exec.Command("docker", "info").CombinedOutput(); err != nil {
		return fmt.Errorf("no Docker engine answers: %w\n%s", err, out)
	}
	if image := os.Getenv("KIND_NODE_IMAGE"); image != "" {
		if out, err := exec.Command("docker", "image", "inspect", "--format", "{{.Id}}", image).CombinedOutput(); err != nil {
			return fmt.Errorf("the node image KIND_NODE_IMAGE=%s is not there: %s", image, out)
		}
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	dir := filepath.Join(cache, clusterName)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	kubeconfig = filepath.Join(dir, "kubeconfig")
	if err := useFakeMinikube(); err != nil {
		return err
	}
	for _, variable := range os.Environ() {
		// A user's settings for their own cluster must not lead the scripts there.
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PAXOS_") && !strings.HasPrefix(name, "PAXOS_E2E_") {
			if err := os.Unsetenv(name); err != nil {
				return err
			}
		}
	}
	return errors.Join(os.Setenv("KUBECONFIG", kubeconfig), os.Setenv("LC_ALL", "C.UTF-8"), os.Setenv("PAXOS_BUILD_NETWORK", "host"))
}

func kindProvider() *cluster.Provider {
	return cluster.NewProvider(cluster.ProviderWithDocker(), cluster.ProviderWithLogger(cmd.NewLogger()))
}

// ensureCluster makes sure that a cluster answers. It reuses an existing one.
func (w *testEnv) ensureCluster() {
	w.t.Helper()
	provider := kindProvider()
	names, err := provider.List()
	w.must(err)
	if slices.Contains(names, clusterName) {
		w.must(provider.ExportKubeConfig(clusterName, kubeconfig, false))
		if w.connectAPIServer() {
			w.blockStrayPodTraffic()
			return
		}
		w.t.Logf("the cluster %s does not answer and is made anew", clusterName)
		w.must(provider.Delete(clusterName, kubeconfig))
	}
	began := time.Now()
	options := []cluster.CreateOption{cluster.CreateWithConfigFile(filepath.Join(root, "k8s", "kind.yaml")), cluster.CreateWithKubeconfigPath(kubeconfig),
		cluster.CreateWithWaitForReady(2 * time.Minute), cluster.CreateWithDisplayUsage(false), cluster.CreateWithDisplaySalutation(false)}
	if image := os.Getenv("KIND_NODE_IMAGE"); image != "" {
		options = append(options, cluster.CreateWithNodeImage(image))
	}
	w.must(provider.Create(clusterName, options...))
	w.t.Logf("cluster %s made in %v", clusterName, time.Since(began).Round(time.Second))
	if !w.connectAPIServer() {
		w.t.Fatalf("the cluster %s does not answer", clusterName)
	}
	w.blockStrayPodTraffic()
}

// blockStrayPodTraffic keeps packets for deleted pods inside the kind node. In some networks a middlebox answers for
// every address, with refusals that no node has sent. Elsewhere this changes nothing.
func (w *testEnv) blockStrayPodTraffic() {
	w.t.Helper()
	nodes, err := kindProvider().ListInternalNodes(clusterName)
	w.must(err)
	for _, n := range nodes {
		ctx, cancel := w.requestContext()
		defer cancel()
		described, err := w.kube.CoreV1().Nodes().Get(ctx, n.String(), meta.GetOptions{})
		w.must(err)
		w.must(n.Command("ip", "route", "replace", "unreachable", described.Spec.PodCIDR).Run())
	}
}

// connectAPIServer connects to the cluster's API server, and reports whether it is ready.
func (w *testEnv) connectAPIServer() bool {
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(
		&clientcmd.ClientConfigLoadingRules{ExplicitPath: kubeconfig}, &clientcmd.ConfigOverrides{CurrentContext: kubectx}).ClientConfig()
	if err != nil {
		return false
	}
	config.QPS, config.Burst = 50, 100
	if w.kube, err = kubernetes.NewForConfig(config); err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, err = w.kube.Discovery().RESTClient().Get().AbsPath("/readyz").DoRaw(ctx)
	return err == nil
}
