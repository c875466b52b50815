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

// faultProxy sits between paxosctl and all nodes of a local cluster, and makes one node refuse one step of a command.
type faultProxy struct {
	*sandbox
	endpoint string
	step     atomic.Pointer[string] // the request to refuse: "NODE METHOD PATH", and optionally a word of the body
	refused  atomic.Bool
}

func newFaultProxy(sb *sandbox) *faultProxy {
	c, err := sb.cluster()
	testutil.Must(sb.t, err)
	g := &faultProxy{sandbox: sb}
	g.step.Store(new(""))
	var addresses []string // pairs of a node's address and its proxy's address
	servers := map[paxos.NodeID]*httptest.Server{}
	for _, n := range c.Nodes() {
		servers[n.ID] = httptest.NewUnstartedServer(nil)
		addresses = append(addresses, `"`+n.Address+`"`, `"`+servers[n.ID].Listener.Addr().String()+`"`)
	}
	for _, n := range c.Nodes() {
		servers[n.ID].Config.Handler = g.handler(n.ID, n.Address, strings.NewReplacer(addresses...))
		servers[n.ID].Start()
		sb.t.Cleanup(servers[n.ID].Close)
	}
	g.endpoint = servers["client1"].Listener.Addr().String()
	return g
}

// handler forwards requests to one node, except the refused step. It rewrites the addresses in gossip's answers, so
// that paxosctl reaches the other nodes through their proxies too.
func (g *faultProxy) handler(id paxos.NodeID, address string, toProxies *strings.Replacer) http.HandlerFunc {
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
		word, matches := strings.CutPrefix(*g.step.Load(), string(id)+" "+r.Method+" "+r.URL.Path)
		if !matches || !bytes.Contains(body, []byte(strings.TrimSpace(word))) {
			node.ServeHTTP(w, r)
			return
		}
		g.refused.Store(true)
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `{"type":"urn:paxos:bad-request","status":400,"detail":"the test refuses"}`)
	}
}

// run runs a command while a step is refused; "" refuses none.
func (g *faultProxy) run(step string, args ...string) result {
	g.step.Store(&step)
	g.refused.Store(false)
	return run(g.t.Context(), nil, append(args, "--endpoints", g.endpoint)...)
}

// wantFailure checks that a command reaches a step, and then fails with the step's reason and without a result.
func (g *faultProxy) wantFailure(step string, args ...string) {
	g.t.Helper()
	var got result
	testutil.Until(g.t, args[0]+" comes to "+step, func() bool { // nodes may still be restarting after the last run
		got = g.run(step, args...)
		return g.refused.Load() || got.code == ExitOK
	})
	if got.code == ExitOK || got.out != "" || !strings.Contains(got.err, "the test refuses") {
		g.t.Fatalf("%s while %s is refused: %v", args[0], step, got)
	}
}

func (g *faultProxy) wantBlank() {
	g.t.Helper()
	c, err := g.cluster()
	testutil.Must(g.t, err)
	for _, n := range c.Of(paxos.AcceptorRole) {
		if h, err := c.Health(g.t.Context(), n.ID); err != nil || !h.Cluster.IsZero() {
			g.t.Fatalf("%s is not blank: %v, %v", n.ID, h.Cluster, err)
		}
	}
}

// upBlank starts a local cluster that is not initialised, and returns a faultProxy in front of it.
func (sb *sandbox) upBlank() *faultProxy {
	sb.mustRun(ExitOK, "local", "up", "--detach", "--blank", "--port-offset", sb.offset, "--allow-unsafe-filesystem")
	g := newFaultProxy(sb)
	testutil.Until(sb.t, "gossip knows all nodes", func() bool {
		return strings.Count(g.run("", "members").out, "alive") == 10
	})
	return g
}

func TestCommandsFailWhenOneNodeRefusesAStep(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	g, backup := sb.upBlank(), filepath.Join(sb.dir, "a.backup")
	g.wantFailure("acceptor1 POST /init", "init")
	g.wantBlank()
	sb.mustRun(ExitOK, "init")
	sb.runUntil(ExitOK, "put", "kept", "value")
	sb.mustRun(ExitOK, "backup", backup)

	// Either learner can take a change of members. The command's report must be true in both cases.
	for i, learner := range []string{"learner1", "learner2"} {
		got := g.run(learner+" POST /members", "member", []string{"remove", "add"}[i], "acceptor3", "--timeout", "5s")
		votes := strings.Count(sb.mustRun(ExitOK, "member", "list").out, "votes  ")
		if got.code == ExitOK && votes != 2+i || got.code != ExitOK && i == 0 && votes != 3 {
			t.Fatalf("%d acceptors vote after %v", votes, got)
		}
	}

	sb.mustRun(ExitOK, "local", "down")
	testutil.Must(t, os.RemoveAll(filepath.Join(sb.dir, "data")))
	g = sb.upBlank()
	for _, step := range []string{"learner1 PUT /snapshot", "learner2 PUT /snapshot", "acceptor1 POST /begin"} {
		g.wantFailure(step, "restore", backup)
		g.wantBlank()
	}
	sb.mustRun(ExitOK, "restore", backup)
	sb.runUntil(ExitOK, "put", "later", "value")

	sb.mustRun(ExitOK, "local", "stop", "acceptor1", "acceptor2")
	testutil.Must(t, os.RemoveAll(sb.nodeDirectory("acceptor1")), os.RemoveAll(sb.nodeDirectory("acceptor2")))
	sb.run("local", "start")
	for _, step := range []string{"acceptor3 POST /recover leave", "learner2 POST /recover leave",
		"acceptor3 POST /catch-up", "learner1 PUT /recover", "learner2 PUT /recover",
		"acceptor1 POST /recover join"} {
		g.wantFailure(step, "recover", "--accept-loss")
	}
	sb.runUntil(ExitOK, "recover", "--accept-loss")
	sb.checkOutput(sb.mustRun(ExitOK, "get", "--prefix", ""), "kept", "later")
}
