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

// aState returns the state of a store with this many keys, and a held lock.
func aState(t *testing.T, keys int) *kv.View {
	t.Helper()
	return aMachine(keys).View()
}

// aMachine returns a machine with the state of aState.
func aMachine(keys int) *kv.Machine {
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

// learner is a fake learner.
type learner struct {
	cluster paxos.ClusterID
	state   []byte
	holds   paxos.Slot // the first slot that is not in the state
	applied paxos.Slot // as its linearizable reads say
	cut     int        // if not 0, it sends only this many bytes
	digest  string     // if not "", it replaces the correct digest
	asked   int        // requests for its state
	fresh   string     // the consistency of the last read
}

func learnerOf(t *testing.T, v *kv.View) *learner {
	t.Helper()
	var b bytes.Buffer
	_, err := v.WriteTo(&b)
	testutil.Must(t, err)
	return &learner{cluster: paxos.ClusterID{7}, state: b.Bytes(), holds: v.Applied(), applied: v.Applied()}
}

// ServeHTTP implements http.Handler.
func (l *learner) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/kv/a":
		l.fresh = r.URL.Query().Get("consistency")
		_ = json.NewEncoder(w).Encode(client.Keys{Freshness: client.Freshness{Applied: l.applied}})
	case "/chosen":
		_ = json.NewEncoder(w).Encode(map[string]any{"config": paxos.Stamp{Acceptors: 9}, "watermark": l.holds})
	case "/health":
		state := map[string]any{"applied_watermark": l.holds, "caught_up": true}
		_ = json.NewEncoder(w).Encode(map[string]any{"node": "learner1", "status": "ok", "state": state})
	case "/snapshot":
		l.asked++
		w.Header().Set("Trailer", client.HeaderDigest)
		w.Header().Set(client.HeaderApplied, fmt.Sprint(l.holds))
		w.Header().Set(client.HeaderCluster, l.cluster.String())
		if l.cut > 0 {
			_, _ = w.Write(l.state[:l.cut])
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

// clusterWith returns the address of a client service that knows these learners.
func clusterWith(t *testing.T, learners ...*learner) string {
	t.Helper()
	var known client.Members
	for i, l := range learners {
		known.Members = append(known.Members, client.Member{ID: paxos.NodeID(fmt.Sprint("learner", i+1)),
			Role: paxos.LearnerRole, REST: made(t, l.ServeHTTP), State: "alive"})
	}
	return answers(t, http.StatusOK, known)
}

func backedUp(t *testing.T, at, file string, more ...string) result {
	t.Helper()
	return run(t.Context(), nil, append([]string{"backup", file, "--endpoints", at, "--rate", "0"}, more...)...)
}

// left lists the files in the working directory.
func left(t *testing.T) string {
	t.Helper()
	list, err := filepath.Glob("*")
	testutil.Must(t, err)
	return strings.Join(list, " ")
}

// onKube puts a hamlet behind an API server, with the context "here". Nodes that do not answer are scaled to zero.
func (h *hamlet) onKube() map[string]string {
	return h.onKubeBut(func(string) string { return "" })
}

// The API server forbids a node, or breaks off.
const (
	forbidden  = "forbidden"
	brokenOff  = "broken off"
	closesDown = "closes down"
)

// onKubeBut is like onKube, but the API server fails as instead says for a Service or pod. "" means no failure.
func (h *hamlet) onKubeBut(instead func(name string) string) map[string]string {
	h.t.Helper()
	addresses, entry := h.start(func(i int, address string) string {
		if i == 5 {
			return "10.244.0.99:4000" // acceptor3 has another address by now
		}
		return fmt.Sprintf("10.244.0.%d:%s", i, strings.Split(address, ":")[1])
	})
	at := map[string]string{} // of Services and pods
	var deployments, pods []any
	for i, id := range h.order {
		role, replicas := string(hamletRoles[string(id[:1])]), 1
		labels := map[string]any{"app": id, "role": role}
		if why := h.pending[id]; why != "" {
			pods = append(pods, map[string]any{"metadata": map[string]any{"name": id + "-x", "labels": labels}, "status": map[string]any{"phase": "Pending",
				"conditions": []any{map[string]any{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": why}}}})
		} else if h.health[id] == nil {
			replicas = 0
		} else {
			at[string(id)+":http"] = addresses[id]
			at[fmt.Sprintf("%s-x:%s", id, strings.Split(addresses[id], ":")[1])] = addresses[id]
			pods = append(pods, map[string]any{"metadata": map[string]any{"name": id + "-x", "labels": labels},
				"status": map[string]any{"phase": "Running", "podIP": fmt.Sprintf("10.244.0.%d", i), "conditions": []any{map[string]any{"type": "Ready", "status": "True"}}}})
		}
		deployments = append(deployments, map[string]any{"metadata": map[string]any{"name": id},
			"spec": map[string]any{"replicas": replicas, "template": map[string]any{"metadata": map[string]any{"labels": labels}}}})
	}
	apiServer(h.t, func(path string) any {
		return map[string]any{"/api/v1/namespaces/paxos/pods": map[string]any{"items": pods}, "/apis/apps/v1/namespaces/paxos/deployments": map[string]any{"items": deployments}}[path]
	}, func(name, path string) string {
		if other := instead(name); other != "" {
			return other
		}
		if path == "gossip/nodes" && at[name] != "" {
			return entry
		}
		return at[name]
	})
	return at
}

// apiServer starts a fake API server, which serves objects and forwards requests for nodes.
func apiServer(t *testing.T, object func(path string) any, node func(name, path string) string) {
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
		case closesDown:
			_ = s.Listener.Close()
			panic(http.ErrAbortHandler)
		case brokenOff:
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
