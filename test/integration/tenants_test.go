//go:build release && linux

package integration

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
)

const configMaps = "/api/v1/namespaces/default/configmaps"

// tenant is a real kube-apiserver with its own user, prefix and quota, as docs/guides/sharing.md sets it up.
type tenant struct {
	*cluster
	files   client.TLSFiles
	address string
	http    *http.Client
	process harness.Process

	listedBytes atomic.Int64 // by listGreedily
}

// yielding runs a program only when a processor is idle. The programs of the tenant that misbehaves stand for other
// hosts, so they must not take the processors of the cluster or of the other tenant.
var yielding = []string{"chrt", "--idle", "0"}

func (c *cluster) command(wrapper []string, words ...string) *exec.Cmd {
	words = slices.Concat(wrapper, words)
	return exec.CommandContext(c.t.Context(), words[0], words[1:]...)
}

func (c *cluster) addTenant(name, quota string, wrapper ...string) *tenant {
	secrets, dir := c.Secrets(), c.t.TempDir()
	c.mustCtl(fmt.Sprintf("user add %s --no-password --prefix /%[1]s/ --quota %s", name, quota))
	if code, out := c.ctl(fmt.Sprintf("certs user %s --dir %s", name, secrets.Directory)); code != 0 {
		c.t.Fatal(out)
	}
	a := &tenant{cluster: c, address: ports.Free(c.t), files: client.TLSFiles{Authorities: secrets.AuthorityFile(),
		Certificate: secrets.Certificate("user." + name), Key: secrets.Key("user." + name)},
		http: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}}
	var servers []string
	for _, n := range c.NodesWithRole(paxos.ClientRole) {
		servers = append(servers, "https://"+n.Etcd)
	}
	_, port, _ := net.SplitHostPort(a.address)
	flags := append(apiServerFlags(c.t, dir), "--bind-address=127.0.0.1", "--secure-port="+port,
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		"--etcd-servers="+strings.Join(servers, ","),
		"--etcd-prefix=/"+name, "--etcd-compaction-interval=0", "--etcd-cafile="+a.files.Authorities,
		"--etcd-certfile="+a.files.Certificate, "--etcd-keyfile="+a.files.Key)
	a.process.Log = filepath.Join(dir, "log")
	a.process.Command = func() *exec.Cmd { return c.command(wrapper, append([]string{"kube-apiserver"}, flags...)...) }
	c.t.Cleanup(func() {
		if c.must(a.process.End(syscall.SIGKILL)); c.t.Failed() {
			c.t.Log(a.process.LastLines())
		}
	})
	c.must(a.process.Start(func(error) {}))
	c.Await(3*time.Minute, "the API server is ready", func() bool {
		return a.send(http.MethodGet, "/readyz", "") == nil &&
			a.send(http.MethodGet, "/api/v1/namespaces/default", "") == nil
	})
	return a
}

func (a *tenant) open(ctx context.Context, method, path, body string) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, method, "https://"+a.address+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer secret")
	response, err := a.http.Do(r)
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return nil, fmt.Errorf("%s: %s", response.Status, text)
	}
	return response.Body, nil
}

func (a *tenant) send(method, path, body string) error {
	answer, err := a.open(a.t.Context(), method, path, body)
	if err == nil {
		defer answer.Close()
		_, err = io.Copy(io.Discard, answer)
	}
	return err
}

// write creates or replaces a ConfigMap. n makes its data differ from the last.
func (a *tenant) write(method, name string, n, bytes int) error {
	path := configMaps
	if method == http.MethodPut {
		path += "/" + name
	}
	return a.send(method, path, fmt.Sprintf(`{"metadata":{"name":%q},"data":{"k":"%0*d"}}`, name, bytes, n))
}

// steadyP99 updates a ConfigMap twenty times a second, and returns the 99th percentile of the latencies.
func (a *tenant) steadyP99(first, updates int) time.Duration {
	var took []time.Duration
	for n := first; n < first+updates; n++ {
		begun := time.Now()
		a.must(a.write(http.MethodPut, "steady", n, 100))
		took = append(took, time.Since(begun))
		sleep.For(a.t.Context(), 50*time.Millisecond)
	}
	slices.Sort(took)
	return took[len(took)*99/100]
}

// countUpdates watches the ConfigMap of steadyP99. The count stops if the watch ends.
func (a *tenant) countUpdates() *atomic.Int64 {
	const watch = configMaps + "?watch=true&fieldSelector=metadata.name=steady"
	events, err := a.open(a.t.Context(), http.MethodGet, watch, "")
	a.must(err)
	count := &atomic.Int64{}
	go func() {
		defer events.Close()
		for lines := bufio.NewScanner(events); lines.Scan(); {
			if strings.HasPrefix(lines.Text(), `{"type":"MODIFIED"`) {
				count.Add(1)
			}
		}
	}()
	return count
}

// misbehave fills the quota, and then overwrites one object, lists all, and opens connections until the load stops.
func (a *tenant) misbehave(load *harness.Load) {
	const objectBytes = 100_000
	var err error
	for n := 0; err == nil; n++ {
		err = a.write(http.MethodPost, fmt.Sprint("fill", n), n, objectBytes)
	}
	if !strings.Contains(err.Error(), "database space exceeded") {
		a.t.Fatal(err)
	}
	config, err := a.files.Config()
	a.must(err)
	request := a.rangeRequestFile()
	for _, n := range a.NodesWithRole(paxos.ClientRole) {
		a.listGreedily("https://" + n.Address + "/kv//b/?prefix")
		a.listGreedily("https://"+n.Etcd+"/etcdserverpb.KV/Range", "--http2", "-H", "Content-Type: application/grpc",
			"--data-binary", "@"+request)
		for range maxTenantConnections {
			conn, err := tls.Dial("tcp", n.Etcd, config)
			a.must(err)
			a.t.Cleanup(func() { _ = conn.Close() })
			_, _ = io.WriteString(conn, "GET /version HTTP/1.1\r\nHost: "+n.Etcd+"\r\n\r\n") // the node may refuse it
		}
	}
	// Refusals are expected here.
	load.Go(func(n int) error { _ = a.write(http.MethodPut, "fill0", n, objectBytes); return nil })
}

// rangeRequestFile returns a file with the gRPC message that asks for all keys of b at once.
func (a *tenant) rangeRequestFile() string {
	message, err := proto.Marshal(&pb.RangeRequest{Key: []byte("/b/"), RangeEnd: []byte("/b0")})
	a.must(err)
	file := filepath.Join(a.t.TempDir(), "request")
	a.must(os.WriteFile(file, append([]byte{0, 0, 0, 0, byte(len(message))}, message...), 0o600))
	return file
}

// listGreedily sends a request for many keys again and again, on one connection, until the test ends.
func (a *tenant) listGreedily(url string, flags ...string) {
	curl := a.command(yielding, append([]string{"curl", "-s", "--noproxy", "*", "--cacert", a.files.Authorities,
		"--cert", a.files.Certificate, "--key", a.files.Key, "-o", "/dev/null",
		"-w", "%{stderr}%{http_code} %{size_download}\n", url + "#[1-1000000]"}, flags...)...)
	answers, err := curl.StderrPipe()
	a.must(err)
	a.must(curl.Start())
	lines := bufio.NewScanner(answers)
	if !lines.Scan() || !strings.HasPrefix(lines.Text(), "200 ") || lines.Text() == "200 0" {
		a.t.Fatalf("the first list gets %q", lines.Text())
	}
	go func() {
		for lines.Scan() {
			var bytes int64
			if _, err := fmt.Sscanf(lines.Text(), "200 %d", &bytes); err == nil {
				a.listedBytes.Add(bytes)
			}
		}
		_ = curl.Wait() // the end of the test kills it
	}()
}

const maxTenantConnections = 600

func TestTenantIsNotHurtByAnother(t *testing.T) {
	const updates = 1500
	c := startClusterAsGiven(t, local.Options{Machines: 3, TLS: true,
		Args: []string{"--state-limit-bytes=200000000", fmt.Sprint("--max-connections=", maxTenantConnections)}})
	c.WaitVersion(harness.Context(t))
	a, b := c.addTenant("a", "32MiB"), c.addTenant("b", "32MiB", yielding...)
	c.must(a.write(http.MethodPost, "steady", 0, 100))
	seen := a.countUpdates()
	quiet := a.steadyP99(1, updates)

	load := harness.NewLoad(t)
	b.misbehave(load)
	crowded := a.steadyP99(1+updates, updates)
	_, err := c.StoreWith(nil, client.WithTLSFiles(a.files)).Put(t.Context(), "/a/on-a-new-connection", "v")
	c.must(err)
	usage, explanation := c.mustCtl("usage"), c.mustCtl("explain")
	load.Stop()

	c.Await(time.Minute, "the watch has every update", func() bool { return seen.Load() == 2*updates })
	t.Logf("p99 is %v alone, and %v beside b: %.1f times\n%s%s", quiet, crowded, float64(crowded)/float64(quiet), usage,
		c.mustCtl("slow --limit 3"))
	if crowded > 3*quiet {
		t.Error("a's p99 must stay within three times its quiet value")
	}
	if t.Logf("b listed %d MB", b.listedBytes.Load()/1e6); b.listedBytes.Load() < 1e9 {
		t.Error("b must list at least a gigabyte")
	}
	if !strings.HasSuffix(strings.Split(usage, "\n")[1], "/b/") || !strings.Contains(explanation, " of /b/ is ") {
		t.Errorf("b is not named:\n%s%s", usage, explanation)
	}
}
