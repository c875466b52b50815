//go:build full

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
	"paxos/internal/ctl/exit"
	"paxos/internal/node/transport"
	"paxos/paxos"
)

// stream sends a message as a faulty proposer would: on a stream, where nobody checks the rules.
func (s *student) stream(to paxos.NodeID, m paxos.Message) {
	request, err := http.NewRequestWithContext(soon(s.t), http.MethodPost, s.At(to, "/accept"), nil)
	s.must(err)
	for name, value := range map[string]string{"Connection": "Upgrade", "Upgrade": transport.Protocol,
		transport.HeaderFrom: "me", transport.HeaderTo: string(to), transport.HeaderStart: "1",
		transport.HeaderConfig: s.header.Config.String(), "Paxos-Reads": strconv.Itoa(int(paxos.Reads))} {
		request.Header.Set(name, value)
	}
	conn, err := net.Dial("tcp", request.Host)
	s.must(err)
	s.t.Cleanup(func() { _ = conn.Close() })
	s.must(request.Write(conn))
	status, err := bufio.NewReader(conn).ReadString('\n')
	if s.must(err); !strings.Contains(status, " 101 ") {
		s.t.Fatalf("%s opens no stream: %s", to, status)
	}
	body := paxos.AppendEnvelope(nil, s.envelope(to, m))
	frame := binary.BigEndian.AppendUint32(nil, uint32(len(body)))
	frame = binary.BigEndian.AppendUint32(frame, crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	_, err = conn.Write(append(frame, body...))
	s.must(err)
}

// haveStopped reports whether all learners have stopped with these words, alone or within their machines.
func (c *cluster) haveStopped(learners []paxos.NodeID, words string) bool {
	return !slices.ContainsFunc(learners, func(id paxos.NodeID) bool {
		var h client.Health
		if id.Machine() != "" && c.Get(id.Neighbour(paxos.AcceptorRole), "/health", &h) {
			return !strings.Contains(h.Stopped[id], words)
		}
		return !strings.Contains(c.State(id).Hint, words)
	})
}

func TestLearnerKeepsItsStateAfterABrokenInvariant(t *testing.T) {
	inBothShapes(t, func(t *testing.T, c *cluster) {
		s, learners := newStudent(c, 1), c.IDs(paxos.LearnerRole)
		s.checkAll()
		c.Await(outlive, "the learners see a second value in slot 1", func() bool {
			if promise, _ := s.look(); promise.Proposer != "me" { // at first, and if a leader was faster
				for _, id := range s.acceptors {
					s.stream(id, proposal(above(promise), 1, paxos.Value{Time: 1}))
				}
			}
			return c.haveStopped(learners, "two different values are chosen in slot 1")
		})
		c.must(c.Kill())
		c.must(c.Start())
		c.Await(outlive, "the learners refuse to start", func() bool {
			return c.haveStopped(learners, "it does not start again")
		})
		c.Await(outlive, "explain and audit name the cause", func() bool {
			_, advice := c.ctl("explain --data " + c.Dir())
			code, report := c.ctl("audit --data " + c.Dir())
			return strings.Count(advice, "do not restart or empty") == len(learners) &&
				!strings.Contains(advice, "local start") && !strings.Contains(advice, "and restart") &&
				code == exit.Failure && strings.Contains(report, "broken-invariant")
		})

		// The way out of docs/operate/troubleshooting.md.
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
		next.must(next.WaitAnswering(soon(t), nil))
		next.do("restore " + filepath.Join(dir, "broken.backup"))
		for _, key := range s.written {
			next.awaitAnswer(next.IDs(paxos.ClientRole)[0], "/kv/"+key, http.StatusOK, key)
		}
	})
}
