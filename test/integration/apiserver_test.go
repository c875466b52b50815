//go:build release && linux

package integration

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// apiServer is a real kube-apiserver that stores its data in a hostCluster: three machines, each in a network namespace
// and a memory cgroup. It runs in one machine's namespace, but outside its cgroup.
type apiServer struct {
	*hostCluster
	process    harness.Process
	address    string
	httpClient *http.Client
}

// apiServerFlags returns the flags that every API server needs. Its files are in dir, and its token is "secret".
func apiServerFlags(t *testing.T, dir string) []string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	testutil.Must(t, err)
	keyFile, tokens := filepath.Join(dir, "key"), filepath.Join(dir, "tokens")
	block := &pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}
	testutil.Must(t, os.WriteFile(keyFile, pem.EncodeToMemory(block), 0o600),
		os.WriteFile(tokens, []byte("secret,admin,1,system:masters\n"), 0o600))
	return []string{"--cert-dir=" + dir, "--token-auth-file=" + tokens, "--service-account-issuer=test",
		"--service-account-key-file=" + keyFile, "--service-account-signing-key-file=" + keyFile,
		"--service-cluster-ip-range=10.96.0.0/24"}
}

func newAPIServer(c *hostCluster) *apiServer {
	h, dir := c.hosts[1], c.t.TempDir()
	ip := c.network.Address(h.Name).String()
	flags := append(apiServerFlags(c.t, dir), "--etcd-servers=http://"+h.Etcd, "--advertise-address="+ip)
	a := &apiServer{hostCluster: c, address: "https://" + ip + ":6443",
		httpClient: &http.Client{Transport: &http.Transport{
			DialContext: c.network.Dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}}
	a.process.Log = filepath.Join(dir, "log")
	a.process.Command = func() *exec.Cmd { return c.network.Command(c.t.Context(), h.Name, "kube-apiserver", flags...) }
	c.t.Cleanup(func() {
		if testutil.Must(c.t, a.process.End(syscall.SIGKILL)); c.t.Failed() {
			c.t.Log(a.process.LastLines())
		}
	})
	return a
}

// send returns the response body, or nil if the request failed. Status 409, "already exists", counts as success.
func (a *apiServer) send(method, path, body string) []byte {
	r, err := http.NewRequestWithContext(a.t.Context(), method, a.address+path, strings.NewReader(body))
	testutil.Must(a.t, err)
	r.Header.Set("Authorization", "Bearer secret")
	r.Header.Set("Accept", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,*/*")
	response, err := a.httpClient.Do(r)
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	if text, err := io.ReadAll(response.Body); err == nil && (response.StatusCode < 300 || response.StatusCode == 409) {
		return text
	}
	return nil
}

func (a *apiServer) restart() {
	testutil.Must(a.t, a.process.End(syscall.SIGKILL), a.process.Start(func(err error) { a.t.Error(err) }))
	a.Await(3*time.Minute, "a ready API server", func() bool { return a.send(http.MethodGet, "/readyz", "") != nil })
}

// testAPIServerListsLargeSecrets restarts an API server, which then lists all Secrets. In the first round the Secrets
// exceed the machine's memory budget for callers, and in the second round twice its whole memory.
func testAPIServerListsLargeSecrets(t *testing.T) {
	const secretBytes, secrets = 800_000, "/api/v1/namespaces/default/secrets"
	a, created := newAPIServer(startOnHosts(t, machineMemory)), 0
	data := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{'v'}, secretBytes))
	a.restart()
	for _, total := range []int{40, 2*machineMemory/secretBytes + 1} {
		for ; created < total; created++ {
			secret := fmt.Sprintf(`{"metadata":{"name":"large%d"},"data":{"k":%q}}`, created, data)
			testutil.Must(t, harness.Until(t.Context(), time.Minute, "a Secret is stored", func() bool {
				return a.send(http.MethodPost, secrets, secret) != nil
			}))
		}
		a.restart()
		if listed := bytes.Count(a.send(http.MethodGet, secrets, ""), []byte(`"name":"large`)); listed != total {
			t.Fatalf("%d of %d Secrets are listed", listed, total)
		}
	}
}
