//go:build e2e

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"strings"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"paxos/client"
)

// The Helm chart creates the Secret paxos-program, with the credentials that the users' programs need. programPod
// writes a key with them, as the chart's notes say. The image has paxosctl, and no curl.
const programPod = `{"spec":{"volumes":[{"name":"paxos","secret":{"secretName":"paxos-program"}}],
"containers":[{"name":"program","image":%q,"volumeMounts":[{"name":"paxos","mountPath":"/paxos"}],
"command":["paxosctl","put","by-pod","written","--endpoints=https://%s.paxos:6001","--tls-ca=/paxos/ca.crt",
"--user=program","--password-file=/paxos/password"]}]}}`

// checkWriteFromPod runs programPod with the machines' image, at the common Service and at that of one machine.
func (r *docRunner) checkWriteFromPod() {
	image := r.kubectl("get", "pod", "m-1", "-o", "jsonpath={.spec.containers[0].image}").stdout
	for _, service := range []string{"client", "m-2-client"} {
		r.kubectl("run", "program", "--image", image, "--restart=Never", "--overrides",
			fmt.Sprintf(programPod, image, service))
		r.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=55s", "pod/program")
		r.kubectl("delete", "pod", "program")
	}
	r.wantText(r.mustShell("paxosctl get by-pod --kube"), "written")
}

// programSecret returns the files of the Secret for programs, and a configuration that trusts its authority.
func (w *testEnv) programSecret() (map[string][]byte, *tls.Config) {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	secret, err := w.kube.CoreV1().Secrets(namespace).Get(ctx, "paxos-program", meta.GetOptions{})
	w.must(err)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(secret.Data["ca.crt"])
	return secret.Data, &tls.Config{RootCAs: authorities}
}

// useProgramCredentials makes the test's writers use the Secret for programs, until undo is called.
func (w *testEnv) useProgramCredentials(scheme string) (undo func()) {
	w.t.Helper()
	files, trust := w.programSecret()
	at := strings.NewReplacer("http://", scheme+"://")
	program, err := client.New([]string{at.Replace(nodeURL("client1")), at.Replace(nodeURL("client2"))},
		client.WithTLS(trust), client.WithUser(string(files["username"]), string(files["password"])))
	w.must(err)
	anonymous := w.client
	w.client = program
	return func() { program.Close(); w.client = anonymous }
}

// checkValuesReadByClient reads all values with the test's client, and checks them against the recorded outcomes of the
// writes.
func (w *testEnv) checkValuesReadByClient() {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	var values []client.Value
	for value, err := range w.client.ReadAll(ctx, client.Cursor{Slot: 1}) {
		w.must(err)
		values = append(values, value)
	}
	if problems := w.history.Judge(values); len(problems) > 0 {
		w.t.Errorf("%d values are wrong; the first: %s", len(problems), problems[0])
	}
}

// wantOutsidersRefused checks that a caller without credentials is refused, with and without TLS.
func (w *testEnv) wantOutsidersRefused() {
	w.t.Helper()
	_, trust := w.programSecret()
	outsider := http.Client{Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}}
	for scheme, want := range map[string]int{"http": http.StatusBadRequest, "https": http.StatusUnauthorized} {
		address := strings.Replace(nodeURL("client1"), "http", scheme, 1)
		response, err := outsider.Get(address + "/kv/color?consistency=stale")
		w.must(err)
		if _ = response.Body.Close(); response.StatusCode != want {
			w.t.Errorf("an outsider gets %s over %s", response.Status, scheme)
		}
	}
}

// checkUpgradesToClosedCluster takes an open Helm release through the three upgrades of security.md, after which it
// requires TLS and users. No write may fail.
func (r *docRunner) checkUpgradesToClosedCluster() {
	r.wantText(r.shell(helmUpgrade+" --set tls.enabled=true"), "in three upgrades")
	r.exposeClients()
	upgrade := func(values string) {
		l := r.startWriters(2)
		l.awaitMoreWrites(20)
		r.mustShell(helmUpgrade + " --reset-then-reuse-values --wait --set " + values)
		l.awaitMoreWrites(20)
		l.stop()
		l.wantAllAcknowledged()
	}
	upgrade("tls.enabled=true,tls.require=none")
	undo := r.useProgramCredentials("http")
	upgrade("tls.require=nodes")
	undo()
	defer r.useProgramCredentials("https")()
	upgrade("tls.require=all,users.enabled=true")
	r.checkValuesReadByClient()
	r.wantOutsidersRefused()
	r.wantText(r.mustShell("paxosctl explain --kube"), "access: closed")
}
