//go:build e2e

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"paxos/paxos"
)

// drillEnableTLS turns on TLS in a running cluster, and then renews its certificates. No write may fail. It reuses the
// cluster that the previous drill has upgraded from the last release.
func drillEnableTLS(w *testEnv) {
	w.ensureCluster()
	if !w.healthy() || len(w.nodesRequiringCerts()) > 0 {
		w.ensureEmptyCluster()
		w.deploy("--tls", "off")
		w.runStartScript()
	}
	l := w.startWriters(2)
	l.awaitMoreWrites(20)
	w.wantSuccess(w.deploy("--tls", "nodes"), "requires TLS from other nodes")
	if requiringCerts := w.nodesRequiringCerts(); len(requiringCerts) != len(nodeIDs) {
		w.t.Errorf("only %v ask for a certificate", requiringCerts)
	}
	w.renewCertificates()
	l.awaitMoreWrites(20)
	l.stop()
	l.wantAllAcknowledged()
	w.checkNoWriteLost()

	// Users may still connect without TLS, so the scripts must detect by themselves that they need a certificate.
	w.wantSuccess(w.paxosctl("version", "--raise"), "")
	w.within(5*time.Second, "root is added", func() bool {
		return w.paxosctl("user", "add", "root", "--no-password").exit == 0
	})
	w.wantSuccess(w.paxosctl("user", "grant-role", "root", "root"), "")
	w.wantSuccess(w.paxosctl("auth", "enable"), "")
	if status, text := postJSON("client1", "/send", `{"value":"of nobody"}`); status != http.StatusUnauthorized {
		w.t.Errorf("an anonymous write returns %d %s, want 401", status, text)
	}
	w.wantSuccess(w.runScript("", "paxos-client.sh", "send", "of root"), "Applied")
	w.wantSuccess(w.paxosctl("auth", "disable"), "")
}

// nodesRequiringCerts lists the nodes that refuse a message between nodes from a caller without a certificate.
func (w *testEnv) nodesRequiringCerts() (list []paxos.NodeID) {
	for _, id := range nodeIDs {
		if _, text := postJSON(id, "/gossip", "{}"); strings.Contains(text, "needs-certificate") {
			list = append(list, id)
		}
	}
	return list
}

// renewCertificates issues new certificates, and waits until the nodes present them without a restart.
func (w *testEnv) renewCertificates() {
	w.t.Helper()
	trust := w.clientTLSConfig()
	serial := func(id paxos.NodeID) string {
		conn, err := tls.Dial("tcp", strings.TrimPrefix(nodeURL(id), "http://"), trust)
		w.must(err)
		defer func() { _ = conn.Close() }()
		return conn.ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	old, before := map[paxos.NodeID]string{}, w.restartCounts()
	for _, id := range nodeIDs {
		old[id] = serial(id)
	}
	w.deploy("--renew")
	// The kubelet refreshes a pod's Secrets every minute or so, and when the pod changes.
	w.kubectl("annotate", "pods", "-l", "role", "--overwrite", "drill="+time.Now().String())
	w.within(podLimit, "all nodes show new certificates", func() bool {
		maps.DeleteFunc(old, func(id paxos.NodeID, was string) bool { return serial(id) != was })
		return len(old) == 0
	})
	if after := w.restartCounts(); !maps.Equal(before, after) {
		w.t.Errorf("pods were restarted: %v became %v", before, after)
	}
}

// clientTLSConfig returns the configuration of a caller that trusts the cluster's authority, and has no certificate.
func (w *testEnv) clientTLSConfig() *tls.Config {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	secret, err := w.kube.CoreV1().Secrets(namespace).Get(ctx, "paxos-tls-client1", meta.GetOptions{})
	w.must(err)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(secret.Data["ca.crt"])
	return &tls.Config{RootCAs: authorities}
}

// drillUsers deploys production's components with the two scripts. The store must refuse callers without TLS or a user.
// Backups, the tool, the scripts and all drills of fault-test.sh must work there.
func drillUsers(w *testEnv) {
	w.ensureEmptyCluster()
	w.deploy("--overlay", w.overlay("tls-only", "users", "backup"))
	w.wantSuccess(w.runStartScript(), "Users are enabled")

	const body = `{"value":"of nobody"}`
	if status, text := postJSON("client1", "/send", body); !strings.Contains(text, "needs-tls") {
		w.t.Errorf("a write without TLS: %d %s", status, text)
	}
	anonymous := &http.Client{Timeout: httpClient.Timeout,
		Transport: &http.Transport{TLSClientConfig: w.clientTLSConfig()}}
	defer anonymous.CloseIdleConnections()
	address := strings.Replace(nodeURL("client1"), "http:", "https:", 1)
	response, err := anonymous.Post(address+"/send", "application/json", strings.NewReader(body))
	w.must(err)
	w.must(response.Body.Close())
	if response.StatusCode != http.StatusUnauthorized {
		w.t.Errorf("an anonymous write returns %s, want 401", response.Status)
	}

	password := filepath.Join(w.t.TempDir(), "password")
	w.must(os.WriteFile(password, []byte("her password"), 0o600))
	w.wantSuccess(w.paxosctl("user", "add", "ann", "--new-password-file", password), "")
	if p := w.paxosctl("put", "key", "value", "--user", "ann", "--password-file", password); p.exit != 7 {
		w.t.Errorf("a user without the right must be refused: %v", p)
	}
	w.wantSuccess(w.paxosctl("explain"), "writes: yes")
	w.wantSuccess(w.runScript("", "paxos-client.sh", "--client", "client2", "send", "of root"), "Applied")
	w.wantSuccess(w.runScript("", "monitor.sh", "--no-follow", "--last", "20"), "applied")
	w.checkMenuAndMonitor()
	w.backupNow()
	w.runFaultTestScript("--lang", "pt")
}
