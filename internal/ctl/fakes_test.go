package ctl

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// newState returns the state of a store with this many keys, and a held lock.
func newState(t *testing.T, keys int) *kv.View {
	t.Helper()
	return newKVMachine(keys).View()
}

// newKVMachine returns a state machine with the state of newState.
func newKVMachine(keys int) *kv.Machine {
	m := kv.New()
	var commands []paxos.Command
	add := func(command any) {
		sequence := paxos.Sequence(len(commands) + 1)
		commands = append(commands, paxos.Command{Session: 1, Sequence: sequence, Body: kv.Encode(command)})
	}
	add(kv.Open{})
	for i := range keys {
		add(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: fmt.Sprintf("k%04d", i), Value: strings.Repeat("v", 1000)}}}})
	}
	add(kv.Acquire{Queue: kv.Locks, Name: "l", TTL: 1 << 30})
	m.Apply(paxos.Entry{Slot: 1, Value: paxos.Value{Time: 1, Commands: commands}})
	return m
}

// fakeLearner serves the requests that paxosctl backup sends to a learner. Its fields inject faults.
type fakeLearner struct {
	cluster          paxos.ClusterID
	state            []byte
	watermark        paxos.Slot // the first slot that is not in the state
	applied          paxos.Slot // the watermark that its reads report
	cutAfter         int        // if not 0, it sends only this many bytes
	digest           string     // "none" omits the digest; other text corrupts it
	snapshotRequests int        // requests for its state
	consistency      string     // the consistency of the last read
}

func newFakeLearner(t *testing.T, v *kv.View) *fakeLearner {
	t.Helper()
	var b bytes.Buffer
	_, err := v.WriteTo(&b)
	testutil.Must(t, err)
	return &fakeLearner{cluster: paxos.ClusterID{7}, state: b.Bytes(), watermark: v.Applied(), applied: v.Applied()}
}

// ServeHTTP implements http.Handler.
func (l *fakeLearner) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/kv/a":
		l.consistency = r.URL.Query().Get("consistency")
		_ = json.NewEncoder(w).Encode(client.Keys{Freshness: client.Freshness{Applied: l.applied}})
	case "/chosen":
		_ = json.NewEncoder(w).Encode(map[string]any{"config": paxos.Stamp{Acceptors: 9}, "watermark": l.watermark})
	case "/health":
		state := map[string]any{"applied_watermark": l.watermark, "caught_up": true}
		_ = json.NewEncoder(w).Encode(map[string]any{"node": "learner1", "status": "ok", "state": state})
	case "/snapshot":
		l.snapshotRequests++
		w.Header().Set("Trailer", client.HeaderDigest)
		w.Header().Set(client.HeaderApplied, fmt.Sprint(l.watermark))
		w.Header().Set(client.HeaderCluster, l.cluster.String())
		if l.cutAfter > 0 {
			_, _ = w.Write(l.state[:l.cutAfter])
			panic(http.ErrAbortHandler)
		}
		digest := sha256.Sum256(l.state)
		_, _ = w.Write(l.state)
		if l.digest != "none" {
			w.Header().Set(client.HeaderDigest, l.digest+hex.EncodeToString(digest[:]))
		}
	default:
		http.NotFound(w, r)
	}
}

// serveLearners returns the address of a client service that knows these learners.
func serveLearners(t *testing.T, learners ...*fakeLearner) string {
	t.Helper()
	var known client.Members
	for i, l := range learners {
		known.Members = append(known.Members, client.Member{ID: paxos.NodeID(fmt.Sprint("learner", i+1)),
			Role: paxos.LearnerRole, REST: startServer(t, l.ServeHTTP), State: "alive"})
	}
	return serveJSON(t, http.StatusOK, known)
}

// runBackup runs "paxosctl backup file" against the client service at, without a rate limit.
func runBackup(t *testing.T, addr, file string, more ...string) cliResult {
	t.Helper()
	return run(t.Context(), nil, append([]string{"backup", file, "--endpoints", addr, "--rate", "0"}, more...)...)
}

// listFiles lists the files in the working directory.
func listFiles(t *testing.T) string {
	t.Helper()
	list, err := filepath.Glob("*")
	testutil.Must(t, err)
	return strings.Join(list, " ")
}

// deployOnKube puts the cluster behind a fake API server, with the context "here". Nodes that do not answer are scaled
// to zero.
func (fc *fakeCluster) deployOnKube() map[string]string {
	return fc.deployOnFaultyKube(func(string) string { return "" })
}

// The ways in which the fake API server can fail a request for a node.
const (
	forbidden       = "forbidden"
	dropsConnection = "broken off"
	shutsDown       = "closes down"
)

// deployOnFaultyKube is like deployOnKube, but failure returns how the API server fails requests for a Service or pod:
// one of the constants above, or "" for no failure.
func (fc *fakeCluster) deployOnFaultyKube(failure func(name string) string) map[string]string {
	fc.t.Helper()
	addresses, entry := fc.start(func(i int, address string) string {
		if i == 5 {
			return "10.244.0.99:4000" // acceptor3 has another address by now
		}
		return fmt.Sprintf("10.244.0.%d:%s", i, strings.Split(address, ":")[1])
	})
	byTarget := map[string]string{} // addresses by Service or pod
	var deployments, pods []any
	for i, id := range fc.order {
		role, replicas := string(roleByInitial[string(id[:1])]), 1
		labels := map[string]any{"app": id, "role": role}
		if why := fc.pending[id]; why != "" {
			pods = append(pods, map[string]any{"metadata": map[string]any{"name": id + "-x", "labels": labels}, "status": map[string]any{"phase": "Pending",
				"conditions": []any{map[string]any{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": why}}}})
		} else if fc.health[id] == nil {
			replicas = 0
		} else {
			byTarget[string(id)+":http"] = addresses[id]
			byTarget[fmt.Sprintf("%s-x:%s", id, strings.Split(addresses[id], ":")[1])] = addresses[id]
			pods = append(pods, map[string]any{"metadata": map[string]any{"name": id + "-x", "labels": labels},
				"status": map[string]any{"phase": "Running", "podIP": fmt.Sprintf("10.244.0.%d", i), "conditions": []any{map[string]any{"type": "Ready", "status": "True"}}}})
		}
		deployments = append(deployments, map[string]any{"metadata": map[string]any{"name": id},
			"spec": map[string]any{"replicas": replicas, "template": map[string]any{"metadata": map[string]any{"labels": labels}}}})
	}
	startAPIServer(fc.t, func(path string) any {
		return map[string]any{"/api/v1/namespaces/paxos/pods": map[string]any{"items": pods}, "/apis/apps/v1/namespaces/paxos/deployments": map[string]any{"items": deployments}}[path]
	}, func(name, path string) string {
		if other := failure(name); other != "" {
			return other
		}
		if path == "gossip/nodes" && byTarget[name] != "" {
			return entry
		}
		return byTarget[name]
	})
	return byTarget
}

// startAPIServer starts a fake Kubernetes API server, and points $KUBECONFIG at it. object returns the object at a
// path, or nil. node returns the address to which a request for a Service or pod is forwarded.
func startAPIServer(t *testing.T, object func(path string) any, node func(name, path string) string) {
	t.Helper()
	var s *httptest.Server
	s = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
		if o := object(r.URL.Path); o != nil {
			_ = json.NewEncoder(w).Encode(o)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		if len(parts) < 8 || parts[6] != "proxy" {
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"kind":"Status","apiVersion":"v1","message":"not found"}`)
			return
		}
		address := node(parts[5], strings.Join(parts[7:], "/"))
		switch address {
		case "":
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, `{"kind":"Status","apiVersion":"v1","message":"no endpoints available for service"}`)
			return
		case forbidden:
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w, `{"kind":"Status","apiVersion":"v1","message":"User \"ana\" cannot get services/proxy"}`)
			return
		case shutsDown:
			_ = s.Listener.Close()
			panic(http.ErrAbortHandler)
		case dropsConnection:
			panic(http.ErrAbortHandler)
		}
		w.Header().Del("Content-Type")
		r.URL = &url.URL{Path: "/" + strings.Join(parts[7:], "/"), RawQuery: r.URL.RawQuery}
		httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address}).ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	file := filepath.Join(t.TempDir(), "config")
	text := "apiVersion: v1\nkind: Config\ncurrent-context: here\nusers: [{name: ana, user: {token: secret}}]\n" +
		"clusters: [{name: c, cluster: {server: '" + s.URL + "', insecure-skip-tls-verify: true}}]\n" +
		"contexts: [{name: here, context: {cluster: c, user: ana}}, {name: there, context: {cluster: c, user: ana}}]\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", file)
}
