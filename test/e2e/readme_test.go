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
// In a clone of the last commit it runs the README's commands, and then upgrades two charts of the last release.
func TestReadmeOnKind(t *testing.T) {
	u := newKindUser(t)
	u.deployAndUse(`Using the kind cluster "paxos".`)
	u.mustShell("scripts/fault-test.sh", "VERDICT: PASS")
	u.mustShell("scripts/paxos-client.sh get colour", "green")
	image := u.mustShell("kubectl -n paxos get deployment acceptor1 -o jsonpath={..containers[0].image}").stdout
	u.cleanUp()
	u.wantEntered("README.md", "On Kubernetes: kind or minikube")
	u.upgradeCharts(image)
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

// upgradeCharts installs the chart and the image of the last release twice, closed and open, and upgrades both to
// today's chart and to an image that the cluster has. It shows that no immutable field has changed, that no new value
// is required, and that each release keeps its mode.
func (u shellUser) upgradeCharts(image string) {
	tree := release.Last().Tree(u.t)
	old := u.buildReleasedImage(tree)
	u.mustShell("go tool kind load docker-image --name paxos " + old)
	install := func(namespace, value string) {
		u.mustShell(fmt.Sprintf("helm install paxos %q -n %s --create-namespace --wait --set %s,image.tag=%s",
			filepath.Join(tree, "packaging", "chart"), namespace, value, strings.TrimPrefix(old, "paxos:")))
		u.mustShell("go run ./cmd/paxosctl put color green --kube -n " + namespace)
	}

	install("closed", "backup.enabled=true")
	u.upgradeChart("closed", image)
	u.mustShell("kubectl -n closed get configmap paxos-config -o jsonpath={.data.PAXOS_INSECURE}", "false")
	u.mustShell("go run ./cmd/paxosctl explain --kube -n closed", "access: closed")
	u.mustShell("! kubectl get --raw /api/v1/namespaces/closed/services/https:client:6001/proxy/kv/color",
		"must be logged in")

	// An open release that began before there were closed clusters has no PAXOS_INSECURE, and answers to any name.
	install("open", "tls.enabled=false")
	u.mustShell(`kubectl -n open patch configmap paxos-config -p '{"data":{"PAXOS_INSECURE":null}}'`)
	u.upgradeChart("open", image)
	u.mustShell(getByPublicName, "200 OK", "blue")
}

// upgradeChart upgrades the release in a namespace, and changes the key color from green to blue.
func (u shellUser) upgradeChart(namespace, image string) {
	in := " -n " + namespace
	u.mustShell("helm upgrade paxos packaging/chart --reuse-values --wait --set image.tag=" +
		strings.TrimPrefix(image, "paxos:") + in)
	u.mustShell("kubectl get pod m-1 m-2 m-3 -o jsonpath={.items[*].spec.containers[0].image}"+in,
		strings.Join([]string{image, image, image}, " "))
	u.mustShell("go run ./cmd/paxosctl get color --kube"+in, "green")
	u.mustShell("go run ./cmd/paxosctl put color blue --kube" + in)
}

// getByPublicName reads the key color in the namespace open, without a credential and under a public host name.
const getByPublicName = `docker exec paxos-control-plane timeout 20 bash -c 'exec 3<>"/dev/tcp/$0/6000" &&
	printf "GET /kv/color HTTP/1.0\r\nHost: kv.example.com\r\n\r\n" >&3 && cat <&3' \
	"$(kubectl -n open get pod m-1 -o jsonpath={.status.podIP})"`
