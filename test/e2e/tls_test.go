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

// toTLS: a cluster without TLS moves over, and then gets new certificates, while no write fails. It takes the cluster
// that the drill before it has upgraded from the last release.
func toTLS(w *world) {
	w.up()
	if !w.healthy() || len(w.guarded()) > 0 {
		w.nothing()
		w.deploy("--tls", "off")
		w.start()
	}
	l := w.write(2)
	l.goesOn(20)
	w.succeeds(w.deploy("--tls", "nodes"), "requires TLS from other nodes")
	if guarded := w.guarded(); len(guarded) != len(ids) {
		w.t.Errorf("only %v ask for a certificate", guarded)
	}
	w.renew()
	l.goesOn(20)
	l.end()
	l.allAcknowledged()
	w.judge()

	// Users may still come without TLS, so the scripts must find out by themselves that they need a certificate.
	w.succeeds(w.paxosctl("version", "--raise"), "")
	w.within(5*time.Second, "root is added", func() bool {
		return w.paxosctl("user", "add", "root", "--no-password").exit == 0
	})
	w.succeeds(w.paxosctl("user", "grant-role", "root", "root"), "")
	w.succeeds(w.paxosctl("auth", "enable"), "")
	if status, text := post("client1", "/send", `{"value":"of nobody"}`); status != http.StatusUnauthorized {
		w.t.Errorf("a write of nobody: %d %s", status, text)
	}
	w.succeeds(w.script("", "paxos-client.sh", "send", "of root"), "Applied")
	w.succeeds(w.paxosctl("auth", "disable"), "")
}

// guarded lists the nodes that refuse a message between nodes from a caller without a certificate.
func (w *world) guarded() (list []paxos.NodeID) {
	for _, id := range ids {
		if _, text := post(id, "/gossip", "{}"); strings.Contains(text, "needs-certificate") {
			list = append(list, id)
		}
	}
	return list
}

// renew makes all certificates anew, and waits until the same processes show them.
func (w *world) renew() {
	w.t.Helper()
	trust := w.trust()
	serial := func(id paxos.NodeID) string {
		conn, err := tls.Dial("tcp", strings.TrimPrefix(url(id), "http://"), trust)
		w.must(err)
		defer func() { _ = conn.Close() }()
		return conn.ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	old, before := map[paxos.NodeID]string{}, w.starts()
	for _, id := range ids {
		old[id] = serial(id)
	}
	w.deploy("--renew")
	// The kubelet refreshes a pod's Secrets every minute or so, and when the pod changes.
	w.kubectl("annotate", "pods", "-l", "role", "--overwrite", "drill="+time.Now().String())
	w.within(podLimit, "all nodes show new certificates", func() bool {
		maps.DeleteFunc(old, func(id paxos.NodeID, was string) bool { return serial(id) != was })
		return len(old) == 0
	})
	if after := w.starts(); !maps.Equal(before, after) {
		w.t.Errorf("pods were restarted: %v became %v", before, after)
	}
}

// trust is the configuration of a caller who knows the cluster's authority, and has no certificate.
func (w *world) trust() *tls.Config {
	w.t.Helper()
	ctx, cancel := w.ctx()
	defer cancel()
	secret, err := w.kube.CoreV1().Secrets(namespace).Get(ctx, "paxos-tls-client1", meta.GetOptions{})
	w.must(err)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(secret.Data["ca.crt"])
	return &tls.Config{RootCAs: authorities}
}

// users deploys production's components with the two scripts. The store must refuse callers without TLS or a user.
// Backups, the tool, the scripts and all drills of fault-test.sh must work there.
func users(w *world) {
	w.nothing()
	w.deploy("--overlay", w.overlay("tls-only", "users", "backup"))
	w.succeeds(w.start(), "Users are enabled")

	const body = `{"value":"of nobody"}`
	if status, text := post("client1", "/send", body); !strings.Contains(text, "needs-tls") {
		w.t.Errorf("a write without TLS: %d %s", status, text)
	}
	nobody := &http.Client{Timeout: web.Timeout, Transport: &http.Transport{TLSClientConfig: w.trust()}}
	defer nobody.CloseIdleConnections()
	address := strings.Replace(url("client1"), "http:", "https:", 1)
	response, err := nobody.Post(address+"/send", "application/json", strings.NewReader(body))
	w.must(err)
	w.must(response.Body.Close())
	if response.StatusCode != http.StatusUnauthorized {
		w.t.Errorf("a write of nobody: %s", response.Status)
	}

	password := filepath.Join(w.t.TempDir(), "password")
	w.must(os.WriteFile(password, []byte("her password"), 0o600))
	w.succeeds(w.paxosctl("user", "add", "ann", "--new-password-file", password), "")
	if p := w.paxosctl("put", "key", "value", "--user", "ann", "--password-file", password); p.exit != 7 {
		w.t.Errorf("a user without the right must be refused: %v", p)
	}
	w.succeeds(w.paxosctl("explain"), "writes: yes")
	w.succeeds(w.script("", "paxos-client.sh", "--client", "client2", "send", "of root"), "Applied")
	w.succeeds(w.script("", "monitor.sh", "--no-follow", "--last", "20"), "applied")
	w.allScripts()
	w.backupNow()
	w.faultTest("--lang", "pt")
}
