//go:build full

package cli

import (
	"testing"

	"paxos/internal/cluster/kube"
)

func TestHintsOnKubernetesHaveTheFlagAfterTheWholeVerb(t *testing.T) {
	env := &Env{Cluster: &Cluster{apiServer: &kube.Cluster{}}, Kube: KubeFlags{namespace: kube.DefaultNamespace}}
	got := env.AddClusterFlags("paxosctl user grant-role root root; paxosctl certs show; paxosctl status")
	if want := "paxosctl user grant-role --kube root root; paxosctl certs show; paxosctl status --kube"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
