//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/page/scene"
	"paxos/test/support/harness"
	"paxos/test/support/markdown"
	"paxos/test/support/testutil"
)

// TestCompose uses both Compose files from the host. It needs their ports, but no kind cluster.
func TestCompose(t *testing.T) {
	machines := newComposeProject(t, "compose.yaml", "paxos-e2e-machines")
	page, err := os.ReadFile(filepath.Join(root, installPage))
	testutil.Must(t, err)
	for _, line := range markdown.CommandsUnder(string(page), "Three machines in containers") {
		machines.run(strings.TrimPrefix(line, "docker compose "))
	}
	machines.expect("GET 6002/kv/color", "", "200 green")
	machines.run("down")

	nodes := newComposeProject(t, "compose.nodes.yaml", "paxos-e2e-nodes")
	nodes.up("", true)
	nodes.expect("PUT 6001/kv/color", "blue", "200 …")
	nodes.expect("GET 6001/ui/", "", "200 …<html…")
	nodes.useFrontEnds()
	nodes.useTemporaryFiles()
	harness.CourseLessons{Root: root}.Run(t)
	for _, s := range scene.All {
		if s.Interactive {
			nodes.playManualProposerScene()
		} else {
			nodes.playScene(s.Name)
		}
	}
	nodes.run("exec -T nodes paxosctl local kill leader")
	nodes.run("exec -T nodes paxosctl local start")
	nodes.run("exec -T nodes paxosctl scene election")
	for _, end := range []string{"down", "kill"} {
		nodes.run(end)
		nodes.up("--force-recreate --no-build", false)
		nodes.expect("GET 6002/kv/color", "", "200 blue")
	}
	nodes.run("down --volumes")
	nodes.up("--no-build", true)
	nodes.expect("GET 6002/kv/color", "", "404 …")
	nodes.run("down --volumes")

	machines.run("up --detach --no-build")
	if got := machines.run("exec -T m1 paxosctl get color --timeout 1m"); got != "green" {
		t.Errorf("after the ten nodes have come and gone, the machines have %q", got)
	}
}

// composeProject has a name of its own, so that the test never touches a user's volumes.
type composeProject struct {
	t       *testing.T
	command []string
}

func newComposeProject(t *testing.T, file, project string) composeProject {
	program := []string{"docker", "compose"}
	if exec.Command("docker", "compose", "version").Run() != nil {
		program = []string{"docker-compose"}
	}
	p := composeProject{t, append(program, "-f", filepath.Join(root, file), "-p", project)}
	p.run("down --volumes")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(p.run("logs --tail 40"))
		}
		p.run("down --volumes")
	})
	return p
}

func (p composeProject) run(args string) string {
	p.t.Helper()
	out, err := exec.Command(p.command[0], slices.Concat(p.command[1:], strings.Fields(args))...).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s %s: %v\n%s", p.command, args, err, out)
	}
	return string(out)
}

// up starts the ten nodes, which must say whether they are a new cluster.
func (p composeProject) up(flags string, isNew bool) {
	p.t.Helper()
	p.run("up --detach " + flags)
	testutil.Must(p.t, harness.Until(p.t.Context(), 2*time.Minute, "the nodes are up", func() bool {
		return strings.Contains(p.run("logs"), "Ctrl-C stops all nodes")
	}))
	if strings.Contains(p.run("logs"), "initialised cluster") != isNew {
		p.t.Fatalf("want the log to announce a new cluster: %v, but it does the opposite", isNew)
	}
}

// send sends a request of the form "METHOD PORT/PATH".
func (p composeProject) send(request, body string) *http.Response {
	p.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequest(method, "http://127.0.0.1:"+path, strings.NewReader(body))
	testutil.Must(p.t, err)
	r.Close = true
	response, err := (&http.Client{Timeout: 5 * time.Minute}).Do(r)
	testutil.Must(p.t, err)
	return response
}

// expect compares a response's status and body with want, in which an ellipsis stands for any text.
func (p composeProject) expect(request, body, want string) {
	p.t.Helper()
	response := p.send(request, body)
	text, err := io.ReadAll(response.Body)
	testutil.Must(p.t, err, response.Body.Close())
	if got := response.Status[:4] + string(text); !markdown.Matches(want, got) {
		p.t.Fatalf("%s: %s, want %s", request, got, want)
	}
}

func (p composeProject) useFrontEnds() {
	for _, at := range []struct{ etcd, consul, dns string }{{"2379", "8500", "8600"}, {"22379", "18500", "21600"}} {
		p.expect("POST "+at.etcd+"/v3/kv/range", `{"key":"Y29sb3I="}`, `200 …"Ymx1ZQ=="…`)
		p.expect("PUT "+at.consul+"/v1/agent/service/register", `{"Name":"db","Address":"127.0.0.9"}`, "200…")
		for _, network := range []string{"udp", "tcp"} {
			resolver := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
				return net.Dial(network, "127.0.0.1:"+at.dns)
			}}
			testutil.Must(p.t, harness.Until(p.t.Context(), time.Minute, "DNS answers over "+network, func() bool {
				found, _ := resolver.LookupHost(p.t.Context(), "db.service.consul.")
				return slices.Equal(found, []string{"127.0.0.9"})
			}))
		}
	}
}

// useTemporaryFiles fails if the container has no place for files as large as the store.
func (p composeProject) useTemporaryFiles() {
	p.expect("POST 2379/v3/maintenance/snapshot", "{}", `200 …"blob"…`)
	args := strings.Fields("exec -T nodes paxosctl import -")
	cmd := exec.Command(p.command[0], slices.Concat(p.command[1:], args)...)
	cmd.Stdin = strings.NewReader(`{"key":"piped","value":"in"}` + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		p.t.Fatalf("import -: %v\n%s", err, out)
	}
	p.expect("GET 6001/kv/piped", "", "200 in")
}

// playScene plays a scene, one of the web page's guided demonstrations, with the requests that the page would send.
func (p composeProject) playScene(name string) {
	response := p.send("POST 6001/ui/api/scenes/"+name+"?confirm", "")
	defer func() { _ = response.Body.Close() }()
	var step scene.Step
	lines := bufio.NewScanner(response.Body)
	for lines.Buffer(nil, 16<<20); lines.Scan(); {
		if data, isStep := strings.CutPrefix(lines.Text(), "data: "); isStep {
			step = scene.Step{}
			testutil.Must(p.t, json.Unmarshal([]byte(data), &step))
			if step.Waits {
				p.expect("POST 6001/ui/api/next", "", "204")
			}
		}
	}
	if p.t.Logf("scene %s: %s", name, step.Text.EN); step.Kind != scene.Done {
		p.t.Fatalf("the scene %s did not finish: %s, %v", name, response.Status, lines.Err())
	}
}

// playManualProposerScene sends the requests of the interactive scene "you", in which the user acts as a proposer and
// gets a value chosen.
func (p composeProject) playManualProposerScene() {
	for _, move := range []struct{ role, message, body string }{
		{"proposer", "hold", ""},
		{"acceptor", "prepare", `{"ballot":1000}`},
		{"acceptor", "accept", `{"ballot":1000,"value":"mine"}`},
		{"proposer", "release", ""},
	} {
		for _, number := range []string{"1", "2", "3"} {
			p.expect("POST 6001/ui/api/hand/"+move.role+number+"/"+move.message, move.body, `200 …"status":200,…`)
		}
	}
	p.expect("POST 6001/send?timeout=30s", `{"value":"after mine"}`, "200 …")
	p.expect("GET 5001/kv/color", "", "200 blue") // a linearizable read brings the learner up to date
	p.expect("GET 5001/get-values", "", `200 …"value":"mine"…`)
}
