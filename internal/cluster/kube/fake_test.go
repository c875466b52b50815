package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// apiServer is a fake API server. Like a real one, its proxy finds the target, unescapes and cleans the path, and
// forwards the request.
type apiServer struct {
	t           *testing.T
	mu          sync.Mutex
	podListings int
	pods        []map[string]any
	deployed    []map[string]any
	// nodes maps a target, such as "client1:http" or "pod:4000", to its address. "" means no endpoints.
	nodes         map[string]string
	forbiddenPath string // paths that contain this text get a 403
	// intercept sees each proxy request first, and returns true if it has answered.
	intercept func(w http.ResponseWriter, r *http.Request) bool
	handlers  map[string]http.HandlerFunc // further handlers, by their path below the namespace
	server    *httptest.Server
}

func (s *apiServer) writeStatus(w http.ResponseWriter, code int, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(map[string]any{"kind": "Status", "apiVersion": "v1", "status": "Failure", "message": message, "code": code})
}

func (s *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer func() { s.mu.Unlock() }()
	if r.Header.Get("Authorization") != "Bearer secret" {
		s.writeStatus(w, http.StatusUnauthorized, "Unauthorized")
		return
	}
	if s.forbiddenPath != "" && strings.Contains(r.URL.Path, s.forbiddenPath) {
		s.writeStatus(w, http.StatusForbidden, `User "ana" cannot do that`)
		return
	}
	if s.intercept != nil && strings.Contains(r.URL.Path, "/proxy") && s.intercept(w, r) {
		return
	}
	if handle := s.handlers[strings.TrimPrefix(r.URL.Path, "/api/v1/namespaces/paxos/")]; handle != nil {
		handle(w, r)
		return
	}
	switch r.URL.Path {
	case "/api/v1/namespaces/paxos/pods":
		s.podListings++
		_ = json.NewEncoder(w).Encode(map[string]any{"items": s.pods})
		return
	case "/apis/apps/v1/namespaces/paxos/deployments":
		_ = json.NewEncoder(w).Encode(map[string]any{"items": s.deployed})
		return
	}
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	if len(parts) < 7 || parts[6] != "proxy" {
		s.writeStatus(w, http.StatusNotFound, fmt.Sprintf("%s not found", r.URL.Path))
		return
	}
	at, known := s.nodes[parts[5]]
	switch {
	case !known:
		s.writeStatus(w, http.StatusNotFound, fmt.Sprintf("%s %q not found", parts[4], parts[5]))
		return
	case at == "":
		s.writeStatus(w, http.StatusServiceUnavailable, fmt.Sprintf("no endpoints available for service %q", parts[5]))
		return
	}
	s.proxyTo(w, r, at, parts[7:])
}

// proxyTo forwards a request as k8s.io/apimachinery/pkg/util/proxy does.
func (s *apiServer) proxyTo(w http.ResponseWriter, r *http.Request, at string, parts []string) {
	location := &url.URL{Scheme: "http", Host: at, Path: path.Join("/", strings.Join(parts, "/")), RawQuery: r.URL.RawQuery}
	if strings.HasSuffix(r.URL.Path, "/") && !strings.HasSuffix(location.Path, "/") {
		location.Path += "/"
	}
	outgoing := r.Clone(r.Context())
	outgoing.URL = location
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: at})
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, err error) {
		s.writeStatus(w, http.StatusServiceUnavailable, "error trying to reach service: "+err.Error())
	}
	s.mu.Unlock()
	defer s.mu.Lock()
	proxy.ServeHTTP(w, outgoing)
}

func deploymentOf(id, role string, replicas int) map[string]any {
	return map[string]any{"metadata": map[string]any{"name": id},
		"spec": map[string]any{"replicas": replicas, "template": map[string]any{"metadata": map[string]any{"labels": map[string]string{"app": id, "role": role}}}}}
}

func podOf(name, id, role, ip string) map[string]any {
	return map[string]any{"metadata": map[string]any{"name": name, "labels": map[string]string{"app": id, "role": role}},
		"status": map[string]any{"phase": "Running", "podIP": ip, "conditions": []map[string]string{{"type": "Ready", "status": "True"}}}}
}

// newAPIServer starts an API server with one client service, one acceptor, and one acceptor that is scaled to zero. It
// sets $KUBECONFIG to a file whose current context, "here", points to that server.
func newAPIServer(t *testing.T) *apiServer {
	s := &apiServer{t: t,
		deployed: []map[string]any{deploymentOf("acceptor2", "acceptor", 0), deploymentOf("client1", "client", 1), deploymentOf("acceptor1", "acceptor", 1), {"metadata": map[string]any{"name": "grafana"}}},
		pods:     []map[string]any{podOf("acceptor1-x", "acceptor1", "acceptor", "10.244.0.7"), podOf("client1-x", "client1", "client", "10.244.0.8")},
		nodes:    map[string]string{"acceptor2:http": ""}}
	s.server = httptest.NewUnstartedServer(s)
	s.server.EnableHTTP2 = true
	s.server.StartTLS()
	t.Cleanup(s.server.Close)
	writeKubeconfig(t, s.server.URL, "here", "elsewhere")
	return s
}

// writeKubeconfig writes a kubeconfig whose contexts all point to server, and sets $KUBECONFIG.
func writeKubeconfig(t *testing.T, server string, contexts ...string) {
	t.Helper()
	text := "apiVersion: v1\nkind: Config\nusers: [{name: ana, user: {token: secret}}]\nclusters: [{name: c, cluster: {server: '" + server + "', insecure-skip-tls-verify: true}}]\n"
	if len(contexts) > 0 {
		text += "current-context: " + contexts[0] + "\ncontexts:\n"
	}
	for _, name := range contexts {
		text += "- {name: " + name + ", context: {cluster: c, user: ana}}\n"
	}
	file := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", file)
}

// open opens the cluster and lists its nodes.
func (s *apiServer) open() *Cluster {
	s.t.Helper()
	c, err := Open(Options{})
	if err == nil {
		err = c.LoadNodes(context.Background())
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// startNode starts a fake node, and registers it with the proxy under the target name at.
func (s *apiServer) startNode(at string, handler http.HandlerFunc) *httptest.Server {
	n := httptest.NewServer(handler)
	s.t.Cleanup(n.Close)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes[at] = strings.TrimPrefix(n.URL, "http://")
	return n
}
