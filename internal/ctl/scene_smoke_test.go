//go:build release

package ctl

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/page/scene"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own. A scene is a scripted
// demonstration that injects faults into such a cluster, and narrates each step in English and Portuguese. A cut is a
// simulated network partition.

func TestALocalClusterIsCutAndHealed(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.startCluster()
	sb.runLine(ExitUsage, "local cut acceptor1 --from acceptor1", "two sides")
	sb.runLine(ExitUsage, "local cut acceptor1 --for 0s", "--for")
	sb.runLine(ExitOK, "local cut acceptor1 acceptor2", "local heal")
	if got := sb.run("put", "color", "red", "--timeout", "1s"); got.code == ExitOK {
		t.Errorf("a write was chosen by one acceptor of three: %v", got)
	}
	sb.checkOutput(sb.run("explain"), "local heal", "ends the cut between acceptor1, acceptor2 and all other nodes")
	sb.runLine(ExitOK, "local heal", "1 fault ended")
	sb.runUntil(ExitOK, "put", "color", "green")

	sb.runLine(ExitOK, "local cut acceptor1 acceptor2")
	sb.runLine(ExitOK, "scene problem", "ended the faults", "The end")

	sb.runLine(ExitOK, "local cut acceptor1 acceptor2 --for 1s")
	sb.runUntil(ExitOK, "put", "color", "blue")

	sb.runLine(ExitOK, "local cut acceptor1 acceptor2")
	sb.runLine(ExitOK, "local down")
	sb.startCluster() // without the cut

	sb.runLine(ExitOK, "local stop acceptor1")
	faults := &local.Faults{Dir: filepath.Join(sb.dir, "data")}
	before, err := os.Stat(sb.nodeDirectory("acceptor2"))
	testutil.Must(t, err)
	_, err = faults.Inject(t.Context(), local.Fault{Kind: local.LostDisk, Nodes: []paxos.NodeID{"acceptor2"}})
	if after, _ := os.Stat(sb.nodeDirectory("acceptor2")); err == nil || !os.SameFile(before, after) {
		t.Errorf("a disk was deleted while another acceptor was stopped: %v", err)
	}
	sb.runLine(ExitOK, "local down")
}

func TestEveryScenePlaysInATerminalWithTLSAndUsers(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	for _, line := range []string{"local up --tls --detach --allow-unsafe-filesystem --port-offset " + sb.portOffset,
		"auth enable --add-root", "put mine untouched"} {
		sb.runLine(ExitOK, line)
	}
	sb.runLine(ExitUsage, "scene no-such-scene", "lists them")
	sb.runLine(ExitUsage, "scene lost-disk", "--yes")
	before := sb.runLine(ExitOK, "export -").stdout
	for _, s := range scene.All {
		if s.Interactive {
			sb.runLine(ExitUsage, "scene "+s.Name, "web page")
			continue
		}
		var step scene.Step
		events := 0
		played := sb.runLine(ExitOK, "scene --yes -o json "+s.Name)
		for lines := json.NewDecoder(strings.NewReader(played.stdout)); lines.More(); {
			step = scene.Step{}
			if err := lines.Decode(&step); err != nil || step.Text.EN == step.Text.PT ||
				strings.Contains(step.Text.EN+step.Text.PT, "%!") {
				t.Fatalf("%s: the step %+v lacks a text: %v", s.Name, step, err)
			}
			events += len(step.Events)
			if s.Name == "choose" {
				checkElectedWithoutRival(t, step)
			}
		}
		if step.Kind != scene.Done || step.Number != step.Of || events == 0 {
			t.Errorf("%s ends with %+v after %d events", s.Name, step, events)
		}
	}
	sb.playViaWebPage("partition")
	sb.runLine(ExitOK, "local heal", "0 faults ended")
	if after := sb.runLine(ExitOK, "export -").stdout; after != before || !strings.Contains(after, "untouched") {
		t.Errorf("the keys were %s, and are %s", before, after)
	}
	if members := sb.runLine(ExitOK, "member list").stdout; strings.Contains(members, "acceptor4") {
		t.Errorf("a scene's temporary acceptor is still a member: %s", members)
	}
	sb.runLine(ExitOK, "local down")
}

// checkElectedWithoutRival fails if the step shows an election that another proposer could have overturned.
func checkElectedWithoutRival(t *testing.T, step scene.Step) {
	t.Helper()
	i := slices.IndexFunc(step.Events, func(e client.Event) bool { return e.Kind == "elected" })
	if i < 0 {
		return
	}
	for _, n := range step.Before.Nodes {
		if n.Role == paxos.ProposerRole && !n.Held && n.ID != step.Events[i].Node {
			t.Errorf("%s was elected while %s was free to campaign", step.Events[i].Node, n.ID)
		}
	}
}

func TestChooseSceneSkipsProposersThatTheUserHolds(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.startCluster()
	cluster, err := sb.cluster()
	testutil.Must(t, err)
	c := sb.connect()
	holdFollowers := func(count int) { // holding the leader would start an election beside the scene
		for _, n := range cluster.NodesWithRole(paxos.ProposerRole) {
			health, err := client.NodeClientOf(c).Health(t.Context(), n.Address)
			if testutil.Must(t, err); count > 0 && health.Leader != n.ID {
				testutil.Must(t, client.NodeClientOf(c).Hold(t.Context(), n.Address, time.Minute))
				count--
			}
		}
	}
	holdFollowers(1)
	sb.runLine(ExitOK, "scene choose", "The end")
	holdFollowers(2)
	sb.runLine(ExitError, "scene choose", "DELETE /hold")
	sb.runLine(ExitOK, "local down")
}

func TestDuelSceneRejectsBothProposersUntilBackoff(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.runLine(ExitOK, "local up --tls --machines 3 --detach --allow-unsafe-filesystem --port-offset "+sb.portOffset)
	var kinds []string
	var winners, losers []paxos.NodeID
	for lines := json.NewDecoder(strings.NewReader(sb.runLine(ExitOK, "scene -o json duel").stdout)); lines.More(); {
		var step scene.Step
		testutil.Must(t, lines.Decode(&step))
		for _, kind := range []string{"backoff", "elected", "accept", "nack", "chosen"} {
			i := slices.IndexFunc(step.Events, func(e client.Event) bool { return e.Kind == kind })
			if i < 0 {
				continue
			}
			switch kinds = append(kinds, kind); kind {
			case "elected":
				winners = append(winners, step.Events[i].Node)
			case "nack":
				losers = append(losers, step.Events[i].Peer)
			}
		}
	}
	const want = "elected accept nack elected accept nack backoff elected accept chosen"
	if got := strings.Join(kinds, " "); got != want || winners[0] != losers[1] || winners[1] != losers[0] {
		t.Errorf("events of the duel = %q, want %q; elected: %v, rejected: %v", got, want, winners, losers)
	}
	if values := sb.runLine(ExitOK, "read").stdout; strings.Contains(values, "tea") ||
		strings.Contains(values, "milk") {
		t.Errorf("a refused value was chosen: %s", values)
	}
	sb.runLine(ExitOK, "local down")
}

// playViaWebPage plays a scene as a browser does behind paxosctl ui, whose certificate is its only login.
func (sb *sandbox) playViaWebPage(name string) {
	ui, _, _ := sb.command("ui", "--no-browser", "--data", filepath.Join(sb.dir, "data"))
	ui.Stdout = nil
	out, err := ui.StdoutPipe()
	testutil.Must(sb.t, err, ui.Start())
	defer func() { testutil.Must(sb.t, ui.Process.Signal(os.Interrupt), ui.Wait()) }()
	var page string
	_, err = fmt.Fscan(out, &page)
	testutil.Must(sb.t, err)
	response, err := http.Post(page+"api/scenes/"+name, "", nil)
	testutil.Must(sb.t, err)
	defer func() { _ = response.Body.Close() }()
	var step scene.Step
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		data, isData := strings.CutPrefix(lines.Text(), "data: ")
		if !isData {
			continue
		}
		step = scene.Step{}
		if testutil.Must(sb.t, json.Unmarshal([]byte(data), &step)); step.Waits {
			next, err := http.Post(page+"api/next", "", nil)
			testutil.Must(sb.t, err)
			testutil.Must(sb.t, next.Body.Close())
		}
	}
	if step.Kind != scene.Done {
		sb.t.Errorf("%s: status %d, and the last step is %+v", name, response.StatusCode, step)
	}
}
