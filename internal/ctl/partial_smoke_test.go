//go:build release

package ctl

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// faultProxy sits between paxosctl and all nodes of a local cluster, and makes one node refuse one step of a command.
type faultProxy struct {
	*sandbox
	endpoint       string
	refusedRequest atomic.Pointer[string] // "NODE METHOD PATH", optionally with a word of the body
	refused        atomic.Bool
}

func newFaultProxy(sb *sandbox) *faultProxy {
	c, err := sb.cluster()
	testutil.Must(sb.t, err)
	proxy := &faultProxy{sandbox: sb}
	proxy.refusedRequest.Store(new(""))
	var addresses []string // pairs of a node's address and its proxy's address
	servers := map[paxos.NodeID]*httptest.Server{}
	for _, n := range c.Nodes() {
		servers[n.ID] = httptest.NewUnstartedServer(nil)
		addresses = append(addresses, `"`+n.Address+`"`, `"`+servers[n.ID].Listener.Addr().String()+`"`)
	}
	for _, n := range c.Nodes() {
		servers[n.ID].Config.Handler = proxy.handler(n.ID, n.Address, strings.NewReplacer(addresses...))
		servers[n.ID].Start()
		sb.t.Cleanup(servers[n.ID].Close)
	}
	proxy.endpoint = servers["client1"].Listener.Addr().String()
	return proxy
}

// handler forwards requests to one node, except the refused step. It rewrites the addresses in gossip's answers, so
// that paxosctl reaches the other nodes through their proxies too.
func (proxy *faultProxy) handler(id paxos.NodeID, address string, toProxies *strings.Replacer) http.HandlerFunc {
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	node.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	node.ModifyResponse = func(r *http.Response) error {
		if r.Request.URL.Path != "/gossip/nodes" {
			return nil
		}
		text, err := io.ReadAll(r.Body)
		r.Body = io.NopCloser(strings.NewReader(toProxies.Replace(string(text))))
		r.Header.Del("Content-Length")
		return err
	}
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		word, matches := strings.CutPrefix(*proxy.refusedRequest.Load(), string(id)+" "+r.Method+" "+r.URL.Path)
		if !matches || !bytes.Contains(body, []byte(strings.TrimSpace(word))) {
			node.ServeHTTP(w, r)
			return
		}
		proxy.refused.Store(true)
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `{"type":"urn:paxos:bad-request","status":400,"detail":"the test refuses"}`)
	}
}

// run runs a command through the proxy. step is the request to refuse, or "" for none.
func (proxy *faultProxy) run(step string, args ...string) cliResult {
	proxy.refusedRequest.Store(&step)
	proxy.refused.Store(false)
	return run(proxy.t.Context(), nil, append(args, "--endpoints", proxy.endpoint)...)
}

// checkFails checks that a command reaches a step, and then fails with the step's reason and without a result.
func (proxy *faultProxy) checkFails(step string, args ...string) {
	proxy.t.Helper()
	var got cliResult
	testutil.Until(proxy.t, args[0]+" reaches "+step, func() bool { // nodes may still be restarting after the last run
		got = proxy.run(step, args...)
		return proxy.refused.Load() || got.code == ExitOK
	})
	if got.code == ExitOK || got.stdout != "" || !strings.Contains(got.stderr, "the test refuses") {
		proxy.t.Fatalf("%s while %s is refused: %v", args[0], step, got)
	}
}

func (proxy *faultProxy) checkAcceptorsBlank() {
	proxy.t.Helper()
	c, err := proxy.cluster()
	testutil.Must(proxy.t, err)
	for _, n := range c.NodesWithRole(paxos.AcceptorRole) {
		if h, err := c.Health(proxy.t.Context(), n.ID); err != nil || !h.Cluster.IsZero() {
			proxy.t.Fatalf("%s is not blank: %v, %v", n.ID, h.Cluster, err)
		}
	}
}

// startBlankCluster starts a local cluster that is not initialised, and returns a faultProxy in front of it.
func (sb *sandbox) startBlankCluster() *faultProxy {
	sb.mustRun(ExitOK, "local", "up", "--detach", "--blank", "--port-offset", sb.portOffset,
		"--allow-unsafe-filesystem")
	proxy := newFaultProxy(sb)
	testutil.Until(sb.t, "gossip knows all nodes", func() bool {
		return strings.Count(proxy.run("", "members").stdout, "alive") == 10
	})
	return proxy
}

func TestCommandsFailWhenOneNodeRefusesAStep(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	proxy, backup := sb.startBlankCluster(), filepath.Join(sb.dir, "a.backup")
	proxy.checkFails("acceptor1 POST /init", "init")
	proxy.checkAcceptorsBlank()
	sb.mustRun(ExitOK, "init")
	sb.runUntil(ExitOK, "put", "kept", "value")
	sb.mustRun(ExitOK, "backup", backup)

	// Either learner can take a change of members. The command's report must be true in both cases.
	for i, learner := range []string{"learner1", "learner2"} {
		got := proxy.run(learner+" POST /members", "member", []string{"remove", "add"}[i], "acceptor3", "--timeout",
			"5s")
		votes := strings.Count(sb.mustRun(ExitOK, "member", "list").stdout, "votes  ")
		if got.code == ExitOK && votes != 2+i || got.code != ExitOK && i == 0 && votes != 3 {
			t.Fatalf("%d acceptors vote after %v", votes, got)
		}
	}

	sb.mustRun(ExitOK, "local", "down")
	testutil.Must(t, os.RemoveAll(filepath.Join(sb.dir, "data")))
	proxy = sb.startBlankCluster()
	for _, step := range []string{"learner1 PUT /snapshot", "learner2 PUT /snapshot", "acceptor1 POST /begin"} {
		proxy.checkFails(step, "restore", backup)
		proxy.checkAcceptorsBlank()
	}
	sb.mustRun(ExitOK, "restore", backup)
	sb.runUntil(ExitOK, "put", "later", "value")

	sb.mustRun(ExitOK, "local", "stop", "acceptor1", "acceptor2")
	testutil.Must(t, os.RemoveAll(sb.nodeDirectory("acceptor1")), os.RemoveAll(sb.nodeDirectory("acceptor2")))
	sb.run("local", "start")
	for _, step := range []string{"acceptor3 POST /recover leave", "learner2 POST /recover leave",
		"acceptor3 POST /catch-up", "learner1 PUT /recover", "learner2 PUT /recover",
		"acceptor1 POST /recover join"} {
		proxy.checkFails(step, "recover", "--accept-loss")
	}
	sb.runUntil(ExitOK, "recover", "--accept-loss")
	sb.checkOutput(sb.mustRun(ExitOK, "get", "--prefix", ""), "kept", "later")
}
