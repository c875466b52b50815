//go:build release

package integration

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/node/transport"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// sendOnStream sends a message as a faulty proposer would: on a stream between nodes. That bypasses the safety checks
// which an acceptor applies to a message that a person posts over HTTP.
func (c *cluster) sendOnStream(e paxos.Envelope) {
	to := e.To
	request, err := http.NewRequestWithContext(harness.Context(c.t), http.MethodPost, c.At(to, "/accept"), nil)
	c.must(err)
	for name, value := range map[string]string{"Connection": "Upgrade", "Upgrade": transport.Protocol,
		transport.HeaderFrom: "me", transport.HeaderTo: string(to), transport.HeaderStart: "1",
		transport.HeaderConfig: e.Config.String(), "Paxos-Reads": strconv.Itoa(int(paxos.Reads))} {
		request.Header.Set(name, value)
	}
	conn, err := net.Dial("tcp", request.Host)
	c.must(err)
	c.t.Cleanup(func() { _ = conn.Close() })
	c.must(request.Write(conn))
	status, err := bufio.NewReader(conn).ReadString('\n')
	if c.must(err); !strings.Contains(status, " 101 ") {
		c.t.Fatalf("%s opens no stream: %s", to, status)
	}
	body := paxos.AppendEnvelope(nil, e)
	frame := binary.BigEndian.AppendUint32(nil, uint32(len(body)))
	frame = binary.BigEndian.AppendUint32(frame, crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	_, err = conn.Write(append(frame, body...))
	c.must(err)
}

// learnersStoppedWith reports whether all learners have stopped with an error that contains text. On a machine only the
// learner stops, and the acceptor's /health has the error.
func (c *cluster) learnersStoppedWith(learners []paxos.NodeID, text string) bool {
	return !slices.ContainsFunc(learners, func(id paxos.NodeID) bool {
		var h client.Health
		if id.Machine() != "" && c.Get(id.Neighbour(paxos.AcceptorRole), "/health", &h) {
			return !strings.Contains(h.Stopped[id], text)
		}
		return !strings.Contains(c.State(id).Hint, text)
	})
}

// This test forces a second value into a chosen slot. The learners must stop and refuse to restart, and their saved
// state must restore into a new cluster. The helper manual acts as a proposer named "me", and has written a key.
func TestLearnerKeepsItsStateAfterABrokenInvariant(t *testing.T) {
	onNodesAndMachines(t, func(t *testing.T, c *cluster) {
		manual, learners := c.NewManualProposer(), c.IDs(paxos.LearnerRole)
		manual.CheckAll(c.audit)
		c.Await(harness.Patience, "the learners see a second value in slot 1", func() bool {
			if promise, _ := manual.Survey(); promise.Proposer != "me" { // "me" is not the highest ballot
				for _, id := range manual.Acceptors {
					c.sendOnStream(manual.Envelope(id,
						harness.Proposal(harness.BallotAbove(promise), 1, paxos.Value{Time: 1})))
				}
			}
			return c.learnersStoppedWith(learners, "two different values are chosen in slot 1")
		})
		c.must(c.Kill())
		c.must(c.Start())
		c.Await(harness.Patience, "the learners refuse to start", func() bool {
			return c.learnersStoppedWith(learners, "it does not start again")
		})
		c.Await(harness.Patience, "explain and audit name the cause", func() bool {
			_, advice := c.ctl("explain --data " + c.Dir())
			code, report := c.ctl("audit --data " + c.Dir())
			return strings.Count(advice, "do not restart or empty") == len(learners) &&
				!strings.Contains(advice, "local start") && !strings.Contains(advice, "and restart") &&
				code == exit.Failure && strings.Contains(report, "broken-invariant")
		})

		// Follow the remedy in docs/operate/troubleshooting.md.
		dir := c.DataDir(learners[0])
		evidence, err := os.ReadFile(filepath.Join(dir, "broken.json"))
		if c.must(err); !strings.Contains(string(evidence), `"entries"`) {
			t.Errorf("the evidence lacks the values: %s", evidence)
		}
		o := c.Options
		o.Dir = ""
		next := newCluster(t, o)
		c.must(c.Kill())
		next.must(next.Start())
		next.must(next.WaitAnswering(harness.Context(t), nil))
		next.mustCtl("restore " + filepath.Join(dir, "broken.backup"))
		for _, key := range manual.Written {
			next.AwaitAnswer(next.IDs(paxos.ClientRole)[0], "/kv/"+key, http.StatusOK, key)
		}
	})
}
