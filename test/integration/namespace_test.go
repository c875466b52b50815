//go:build release && linux

package integration

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

const (
	deploymentJSON = `{"metadata":{"name":%[1]q},"spec":{"replicas":3,"selector":{"matchLabels":{"app":%[1]q}},
"template":{"metadata":{"labels":{"app":%[1]q}},"spec":{"containers":[{"name":"c","image":"none"}]}}}}`
	kubeconfigJSON = `{"apiVersion":"v1","kind":"Config","current-context":"c",
"clusters":[{"name":"c","cluster":{"server":%q,"insecure-skip-tls-verify":true}}],
"users":[{"name":"c","user":{"token":"secret"}}],"contexts":[{"name":"c","context":{"cluster":"c","user":"c"}}]}`
)

// TestUndoOfADeletedNamespace follows docs/guides/from-etcd.md, with a real API server and controller manager. There is
// no kubelet, so the pods stay pending.
func TestUndoOfADeletedNamespace(t *testing.T) {
	a := newAPIServer(startOnHosts(t, 1<<30))
	archiveDir := t.TempDir()
	follower := a.newSideProcess("follower", paxosctlPath, "backup", "--follow", "--every", "1s", "--to", archiveDir,
		"--endpoints", a.hosts[0].REST)
	follower.start()
	a.restart()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	testutil.Must(t, os.WriteFile(kubeconfig, fmt.Appendf(nil, kubeconfigJSON, a.address), 0o600))
	controllers := a.newSideProcess("controllers", "kube-controller-manager", "--kubeconfig", kubeconfig,
		"--secure-port=0",
		"--leader-elect=false", "--kube-api-qps=200", "--kube-api-burst=400")
	controllers.start()
	a.fillNamespace("other", 2, 10)
	a.fillNamespace("shop", 20, 1900)
	shop, other := a.objectsIn("shop", "uid"), a.objectsIn("other", "resourceVersion")

	a.send(http.MethodDelete, "/api/v1/namespaces/shop", "")
	var changes []client.KeyChange
	a.Await(5*time.Minute, "the archive has the end of the namespace", func() bool {
		out, _ := a.paxosctl("backup", "changes", archiveDir, "/registry/namespaces/shop", "-o", "json")
		return json.Unmarshal(out, &changes) == nil && len(changes) > 0 && changes[len(changes)-1].Type == "delete"
	})
	controllers.stop()
	out, err := a.paxosctl("restore", archiveDir, "--revision", fmt.Sprint(changes[1].Revision-1),
		"--match", "/registry/namespaces/shop", "--match", "/registry/*/shop/*")
	t.Logf("%s", out)
	testutil.Must(t, err)
	controllers.start()

	// The controllers have caught up once they fill a new namespace. Then they get a minute for any late changes.
	a.fillNamespace("later", 1, 0)
	sleep.For(t.Context(), time.Minute)
	if now := a.objectsIn("shop", "uid"); !maps.Equal(shop, now) {
		t.Errorf("the objects of shop differ after the restore: %d before, %d now", len(shop), len(now))
	}
	if !maps.Equal(other, a.objectsIn("other", "resourceVersion")) {
		t.Error("another namespace has changed")
	}
	t.Logf("%d objects are the same as before, with their owners", len(shop))
}

// sideProcess is a program that runs in the API server's network namespace.
type sideProcess struct {
	t       *testing.T
	process harness.Process
}

func (a *apiServer) newSideProcess(name string, line ...string) *sideProcess {
	c := &sideProcess{t: a.t}
	c.process.Log = filepath.Join(a.t.TempDir(), name)
	c.process.Command = func() *exec.Cmd {
		return a.network.Command(a.t.Context(), a.hosts[1].Name, line[0], line[1:]...)
	}
	a.t.Cleanup(func() {
		if c.stop(); a.t.Failed() {
			a.t.Log(c.process.LastLines())
		}
	})
	return c
}

func (c *sideProcess) start() { testutil.Must(c.t, c.process.Start(func(error) {})) }

func (c *sideProcess) stop() { testutil.Must(c.t, c.process.End(syscall.SIGKILL)) }

func (a *apiServer) paxosctl(args ...string) ([]byte, error) {
	args = append(args, "--endpoints", a.hosts[0].REST)
	return a.network.Command(a.t.Context(), a.hosts[1].Name, paxosctlPath, args...).CombinedOutput()
}

// fillNamespace creates a namespace, and waits until each Deployment has its three pods.
func (a *apiServer) fillNamespace(name string, deployments, configMaps int) {
	create := func(path, body string) {
		a.Await(time.Minute, "POST "+path, func() bool { return a.send(http.MethodPost, path, body) != nil })
	}
	create("/api/v1/namespaces", fmt.Sprintf(`{"metadata":{"name":%q}}`, name))
	for i := range deployments {
		create("/apis/apps/v1/namespaces/"+name+"/deployments", fmt.Sprintf(deploymentJSON, fmt.Sprint("d", i)))
	}
	for i := range configMaps {
		create("/api/v1/namespaces/"+name+"/configmaps", fmt.Sprintf(`{"metadata":{"name":"c%d"},"data":{"k":"v"}}`, i))
	}
	a.Await(3*time.Minute, "the pods of "+name, func() bool {
		return strings.Count(string(a.send(http.MethodGet, "/api/v1/namespaces/"+name+"/pods", "")),
			`"generateName":"`) == 3*deployments
	})
}

// objectsIn returns one field of each object's metadata, and its owners.
func (a *apiServer) objectsIn(namespace, field string) map[string]string {
	objects := map[string]string{}
	for _, kind := range []string{"api/v1 pods", "api/v1 configmaps", "api/v1 serviceaccounts",
		"apis/apps/v1 deployments", "apis/apps/v1 replicasets"} {
		var list struct {
			Items []struct{ Metadata map[string]any }
		}
		path := "/" + strings.Replace(kind, " ", "/namespaces/"+namespace+"/", 1)
		testutil.Must(a.t, json.Unmarshal(a.send(http.MethodGet, path, ""), &list))
		for _, item := range list.Items {
			objects[fmt.Sprint(kind, item.Metadata["name"])] = fmt.Sprint(item.Metadata[field],
				item.Metadata["ownerReferences"], item.Metadata["deletionTimestamp"])
		}
	}
	return objects
}
