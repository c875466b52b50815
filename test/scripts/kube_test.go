//go:build full

package scripts

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// fakeKubernetes fakes Kubernetes around a local cluster. Its kubectl lists, scales and deletes the cluster's nodes,
// and its paxosctl maps the context to that cluster. internal/ctl tests how paxosctl uses an API server, and test/e2e
// uses real Kubernetes.
type fakeKubernetes struct {
	*httptest.Server
	t           *testing.T
	nodes       *local.Cluster
	bin         string // a directory with a kubectl and a paxosctl
	contextName string // the name of its context

	mu              sync.Mutex
	scaledToZero    map[string]bool
	unready         map[string]bool
	podGeneration   map[string]int                // counts each node's pods, for their names
	scaleUpFailures map[string]int                // how many more times scaling a node up fails
	linkedNodes     map[paxos.NodeID]paxos.NodeID // a second node that is scaled along with each node
	restartsPods    bool                          // whether pods are restarted with every scaling
	restarts        int
	ignoresScaling  bool // whether nodes keep running when they are scaled to zero
	calls           []string
}

func newFakeKubernetes(t *testing.T, c *local.Cluster) *fakeKubernetes {
	t.Helper()
	k := &fakeKubernetes{t: t, nodes: c, bin: t.TempDir(), contextName: "kind-paxos", scaledToZero: map[string]bool{},
		unready: map[string]bool{}, podGeneration: map[string]int{}, scaleUpFailures: map[string]int{}}
	mux := http.NewServeMux()
	mux.HandleFunc("/kubectl", k.kubectl)
	k.Server = httptest.NewServer(mux)
	t.Cleanup(k.Close)
	stub := "#!/bin/bash\n" +
		"IFS=$'\\n'\n" +
		"echo $$ >>" + filepath.Join(k.bin, "pids") + "\n" +
		"out=$(curl -s -q --noproxy '*' -w '\\n%{http_code}' --data-binary \"$*\" " + k.URL + "/kubectl) || exit 1\n" +
		"[[ -z ${out%$'\\n'*} ]] || printf '%s\\n' \"${out%$'\\n'*}\"\n" +
		"[[ ${out##*$'\\n'} == 200 ]] || exit 1\n" +
		"[[ \" $* \" != *$'\\nlogs\\n-f'* ]] || exec sleep 300\n"
	if err := os.WriteFile(filepath.Join(k.bin, "kubectl"), []byte(stub), 0o700); err != nil {
		t.Fatal(err)
	}
	wrapper := fmt.Sprintf("#!/bin/bash\nexec %q \"${@/#--context=*/--data=%s}\"\n", paxosctl, c.Dir())
	testutil.Must(t, os.WriteFile(filepath.Join(k.bin, "paxosctl"), []byte(wrapper), 0o700))
	return k
}

// env returns the environment that makes the scripts use k: PATH, and the variables in more.
func (k *fakeKubernetes) env(more ...string) []string {
	return append([]string{"PATH=" + k.bin + ":" + os.Getenv("PATH")}, more...)
}

// kubectl serves the stub of kubectl, which posts its arguments, one on each line.
func (k *fakeKubernetes) kubectl(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		k.t.Error(err)
	}
	line := string(body)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.calls = append(k.calls, strings.ReplaceAll(line, "\n", " "))
	if strings.HasPrefix(line, "config\nget-contexts") {
		_, _ = io.WriteString(w, "kind-other\n"+k.contextName)
		return
	}
	if strings.HasPrefix(line, "config\nview") {
		_, _ = io.WriteString(w, "https://127.0.0.1:6443")
		return
	}
	args := strings.Split(line, "\n")
	if len(args) < 2 || args[0] != "--context" || args[1] != k.contextName {
		k.t.Errorf("kubectl without our context: %q", args)
	}
	if !strings.Contains(line, "\n--namespace\npaxos\n") && !slices.Contains(args, "/readyz") {
		k.t.Errorf("kubectl without our namespace: %q", args)
	}
	answers := []struct {
		words  string
		answer func(http.ResponseWriter, []string)
	}{
		{"/readyz", func(http.ResponseWriter, []string) {}},
		{"get services", func(w http.ResponseWriter, _ []string) { _, _ = io.WriteString(w, "service/client1") }},
		{"get deployments,statefulsets", func(http.ResponseWriter, []string) {}},
		{"get deployments", k.listDeployments},
		{"get pods", k.listPods},
		{" scale ", k.scale},
		{"delete pod", k.deletePod},
		{"logs ", k.printLogs},
	}
	for _, a := range answers {
		if strings.Contains(strings.Join(args, " "), a.words) {
			a.answer(w, args)
			return
		}
	}
	k.t.Errorf("kubectl %q is not expected", args)
	w.WriteHeader(http.StatusInternalServerError)
}

func (k *fakeKubernetes) replicas(name string) int {
	if k.scaledToZero[name] {
		return 0
	}
	return 1
}

func (k *fakeKubernetes) podName(name string) string {
	return fmt.Sprintf("%s-abc-%d", name, k.podGeneration[name])
}

func (k *fakeKubernetes) listDeployments(w http.ResponseWriter, _ []string) {
	for _, n := range k.nodes.Nodes() {
		_, _ = fmt.Fprintf(w, "%s %d\n", n.ID, k.replicas(string(n.ID)))
	}
}

func (k *fakeKubernetes) listPods(w http.ResponseWriter, args []string) {
	logs := !strings.Contains(args[len(args)-1], "Ready")
	for _, n := range k.nodes.Nodes() {
		switch name := string(n.ID); {
		case k.scaledToZero[name]:
		case logs:
			if strings.Contains(strings.Join(args, " "), string(n.Role)) {
				_, _ = fmt.Fprintf(w, "%s 0\n", k.podName(name))
			}
		default:
			ready := map[bool]string{true: "False", false: "True"}[k.unready[name]]
			_, _ = fmt.Fprintf(w, "%s %s %s %d\n", name, k.podName(name), ready, k.restarts)
		}
	}
}

func (k *fakeKubernetes) scale(w http.ResponseWriter, args []string) {
	var names []paxos.NodeID
	for name, times := range k.scaleUpFailures {
		if times > 0 && slices.Contains(args, "deployment/"+name) && slices.Contains(args, "--replicas=1") {
			k.scaleUpFailures[name]--
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
	}
	for _, a := range args {
		if name, ok := strings.CutPrefix(a, "deployment/"); ok {
			names = append(names, paxos.NodeID(name))
			k.podGeneration[name]++
			k.scaledToZero[name] = slices.Contains(args, "--replicas=0")
			if other, ok := k.linkedNodes[paxos.NodeID(name)]; ok {
				names = append(names, other)
			}
		}
	}
	if k.restartsPods {
		k.restarts++
	}
	startOrKill := k.nodes.Start
	if slices.Contains(args, "--replicas=0") {
		startOrKill = k.nodes.Kill
	}
	if k.ignoresScaling {
		return
	}
	if err := startOrKill(names...); err != nil {
		k.t.Error(err)
	}
}

func (k *fakeKubernetes) deletePod(_ http.ResponseWriter, args []string) {
	pod := args[slices.Index(args, "pod")+1]
	name, _, _ := strings.Cut(pod, "-")
	if pod != k.podName(name) {
		k.t.Errorf("no pod %s", pod)
		return
	}
	k.podGeneration[name]++
	if err := k.nodes.Kill(paxos.NodeID(name)); err != nil {
		k.t.Error(err)
	}
	if err := k.nodes.Start(paxos.NodeID(name)); err != nil {
		k.t.Error(err)
	}
}

func (k *fakeKubernetes) printLogs(w http.ResponseWriter, args []string) {
	pod := args[len(args)-1]
	_, _ = fmt.Fprintf(w, "[pod/%s/acceptor] 2026-01-02T03:04:05.6Z level=info msg=\"\x1b[31mlog of %s\"", pod, pod)
}

// checkKubectlExited checks that every kubectl that was started has exited.
func (k *fakeKubernetes) checkKubectlExited(t *testing.T) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(k.bin, "pids"))
	if err != nil {
		t.Fatal(err)
	}
	for pid := range strings.FieldsSeq(string(b)) {
		testutil.Until(t, "kubectl, process "+pid+", has ended", func() bool {
			line, err := os.ReadFile("/proc/" + pid + "/cmdline")
			return err != nil || !strings.Contains(string(line), "sleep")
		})
	}
}

func (k *fakeKubernetes) wasCalled(t *testing.T, pattern string) bool {
	t.Helper()
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.ContainsFunc(k.calls, regexp.MustCompile(pattern).MatchString)
}
