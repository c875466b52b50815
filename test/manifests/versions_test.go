package manifests

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"sigs.k8s.io/kind/pkg/apis/config/defaults"
)

// kubectl is supported within one minor version of the API server. The test compares the kubectl that the scripts
// install with the Kubernetes version of kind's default node image.
func TestKubectlVersionMatchesTheNode(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(repository, "scripts/lib/install.sh"))
	if err != nil {
		t.Fatal(err)
	}
	kubectl := minorVersion(t, string(text), `KUBECTL_FOR_KIND=v1\.(\d+)\.`)
	node := minorVersion(t, defaults.Image, `:v1\.(\d+)\.`)
	if kubectl < node-1 || kubectl > node+1 {
		t.Errorf("the scripts install kubectl 1.%d beside a node of 1.%d", kubectl, node)
	}
}

func minorVersion(t *testing.T, text, pattern string) int {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("no %s in %q", pattern, text)
	}
	n, err := strconv.Atoi(found[1])
	if err != nil {
		t.Fatal(err)
	}
	return n
}
