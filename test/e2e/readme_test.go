//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/test/release"
	"paxos/test/support/markdown"
)

// TestReadmeOnKind is the release gate's test on Kubernetes. It makes one cluster, and builds the current image once.
// In a clone of the last commit it runs the README's commands, and then upgrades the chart of the last release.
func TestReadmeOnKind(t *testing.T) {
	u := newKindUser(t)
	u.deployAndUse(`Using the kind cluster "paxos".`)
	u.mustShell("scripts/fault-test.sh", "VERDICT: PASS")
	u.mustShell("scripts/paxos-client.sh get colour", "green")
	image := u.mustShell("kubectl -n paxos get deployment acceptor1 -o jsonpath={..containers[0].image}").stdout
	u.cleanUp()
	u.wantEntered("README.md", "On Kubernetes: kind or minikube")
	u.upgradeChart(image)
}

// wantEntered fails unless the user has entered every command below a heading of a page.
func (u shellUser) wantEntered(page, heading string) {
	text, err := os.ReadFile(filepath.Join(u.clone, page))
	u.must(err)
	commands := markdown.CommandsUnder(string(text), heading)
	if len(commands) == 0 {
		u.t.Fatalf("%s has no commands under %q", page, heading)
	}
	for _, command := range commands {
		if !strings.Contains(u.entered.String(), command) {
			u.t.Errorf("%s has a command that this test does not run: %s", page, command)
		}
	}
}

// upgradeChart installs the chart and the image of the last release, and upgrades them to today's chart and to an image
// that the cluster has. It shows that no immutable field has changed, and that no new value is required.
func (u shellUser) upgradeChart(image string) {
	tree := release.Last().Tree(u.t)
	old := u.buildReleasedImage(tree)
	u.mustShell("go tool kind load docker-image --name paxos " + old)
	u.mustShell(fmt.Sprintf("helm install paxos %q -n paxos --create-namespace --wait "+
		"--set backup.enabled=true,image.tag=%s",
		filepath.Join(tree, "packaging", "chart"), strings.TrimPrefix(old, "paxos:")))
	u.mustShell("go run ./cmd/paxosctl put color green --kube")

	u.mustShell("helm upgrade paxos packaging/chart -n paxos --reuse-values --wait --set image.tag=" +
		strings.TrimPrefix(image, "paxos:"))
	u.mustShell("kubectl -n paxos get pod m-1 m-2 m-3 -o jsonpath={.items[*].spec.containers[0].image}",
		strings.Join([]string{image, image, image}, " "))
	u.mustShell("go run ./cmd/paxosctl get color --kube", "green")
	u.mustShell("go run ./cmd/paxosctl put color blue --kube")
	u.mustShell("kubectl get --raw /api/v1/namespaces/paxos/services/client:6001/proxy/kv/color", "blue")
}
