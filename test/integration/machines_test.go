//go:build full

package integration

import (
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
	"paxos/internal/ctl/exit"
	"paxos/paxos"
	"paxos/test/support/users"
)

// startMachines starts a cluster of three machines, and waits until all are ready.
func startMachines(t *testing.T, args ...string) *cluster {
	t.Helper()
	c := bootAs(t, local.Options{Machines: 3, Args: args})
	c.awaitVersion(paxos.MachinesVersion)
	c.awaitMachines("m1", "m2", "m3")
	return c
}

// awaitVersion waits until all learners have at least this cluster version.
func (c *cluster) awaitVersion(least paxos.Number) {
	c.t.Helper()
	for _, id := range c.IDs(paxos.LearnerRole) {
		c.Within(10*time.Second, fmt.Sprintf("%s has cluster version %d", id, least), func() bool {
			var h client.Health
			return c.Get(id, "/health", &h) && h.ClusterVersion != nil && h.ClusterVersion.Version >= least
		})
	}
}

// awaitMachines waits until exactly these machines are the members, and all are ready.
func (c *cluster) awaitMachines(names ...string) {
	c.t.Helper()
	var acceptors, learners []paxos.NodeID
	for _, name := range names {
		acceptors = append(acceptors, paxos.NodeOf(name, paxos.AcceptorRole))
		learners = append(learners, paxos.NodeOf(name, paxos.LearnerRole))
	}
	c.Within(10*time.Second, fmt.Sprint("the members are ", names), func() bool {
		now := c.configuration()
		return now.At > 0 && now.Complete() && slices.Equal(now.Acceptors(), acceptors) &&
			slices.Equal(now.Learners, learners)
	})
	for _, id := range acceptors {
		c.awaitAnswer(id, "/machine/readyz", http.StatusOK, "")
	}
}

// awaitAnswer waits until a GET has this status, and this text in its body.
func (c *cluster) awaitAnswer(id paxos.NodeID, path string, status int, text string) {
	c.t.Helper()
	c.Within(10*time.Second, fmt.Sprintf("%s answers %s with %d %s", id, path, status, text), func() bool {
		got, body, _ := c.Fetch(id, path)
		return got == status && strings.Contains(string(body), text)
	})
}

// serves fails the test unless a client service takes a write and reads it back.
func (c *cluster) serves(id paxos.NodeID, value string) {
	c.t.Helper()
	_, err := c.store(id).Put(soon(c.t), "served", value)
	c.must(err)
	got, err := c.store(id).Get(soon(c.t), "served")
	if c.must(err); got.Text() != value {
		c.t.Fatalf("%s reads %q, want %q", id, got.Text(), value)
	}
}

// hasAll fails the test if an acknowledged key is missing.
func (c *cluster) hasAll(written truth) {
	c.t.Helper()
	if missing := c.missingOf(written, recovery{}); missing > 0 {
		c.t.Errorf("%d keys are missing", missing)
	}
}

func TestMachinesRaiseTheVersionThoughUsersWroteFirst(t *testing.T) {
	t.Parallel()
	c := bootExactly(t, local.Options{Machines: 3, Args: []string{"--raise-after", "0"}})
	c.serves("m1-client", "at version 1")
	c.restartWith("--raise-after", "1h")
	c.awaitVersion(paxos.MachinesVersion)
}

// restartWith kills all nodes, and starts them with further flags.
func (c *cluster) restartWith(args ...string) {
	c.t.Helper()
	o := c.Options
	o.Args = append(o.Args, args...)
	c.SetOptions(o)
	c.must(c.Kill())
	c.must(c.Start())
}

// The commands are those of docs/operate/machines.md.
func TestMachinesTakeOverFromTenNodesUnderLoad(t *testing.T) {
	t.Parallel()
	const members = "acceptor1 acceptor2 acceptor3 learner1 learner2 proposer1 proposer2 proposer3"
	c, written := start(t), truth{}
	c.awaitVersion(paxos.MachinesVersion)
	c.putNew(written, 50)
	old := c.startCheckedLoad()
	for _, line := range []string{"local add m1 m2 m3", "member add m1 m2 m3", "member remove " + members} {
		c.do(line)
		old.progress()
	}
	machines, o := c.clone(), c.Options
	o.Removed = []paxos.NodeID{"client1", "client2"}
	machines.SetOptions(o)
	moved := machines.startLoad("moved/")
	old.end("at the old client services")
	c.do("local remove client1 client2 " + members)
	moved.end("at the machines")
	c.awaitMachines("m1", "m2", "m3")
	c.hasAll(written)
	c.equalStores()

	before := c.keys()
	c.must(c.Kill())
	c.must(c.Start())
	c.hasKeys(before)
}

func TestMachinesAreAddedReplacedAndRemovedByName(t *testing.T) {
	t.Parallel()
	c := startMachines(t)
	l := c.startCheckedLoad()
	c.do("local add m4 m5 m6")
	c.do("member add m4 m5")
	c.awaitMachines("m1", "m2", "m3", "m4", "m5")
	c.do("member replace m1=m6")
	c.awaitMachines("m2", "m3", "m4", "m5", "m6")
	c.do("member remove m4 m5")
	c.do("local remove m4 m5")
	c.awaitMachines("m2", "m3", "m6")
	l.end("3 → 5 → 3 machines")
	c.do("local remove m1")
	c.equalStores()
}

// Five machines may lose two volumes, so two snapshots must not allow the acceptors to forget the log.
func TestMachinesKeepThreeCopiesAmongFive(t *testing.T) {
	t.Parallel()
	c, written := startMachines(t, "--snapshot-slots", "10", "--segment-bytes", "16384"), truth{}
	c.do("local add m4 m5")
	c.do("member add m4 m5")
	c.awaitMachines("m1", "m2", "m3", "m4", "m5")
	for _, id := range []paxos.NodeID{"m3-learner", "m4-learner", "m5-learner"} {
		c.damageLearner(id)
	}
	w, err := c.store().Put(soon(t), "first", "which only two learners have")
	c.must(err)
	truncated := func() bool {
		var h struct{ State struct{ Floor paxos.Slot } }
		return c.Get("m1-acceptor", "/health", &h) && h.State.Floor > w.Slot
	}
	if c.putNew(written, 200); truncated() {
		t.Fatal("the log was truncated with two copies of the state")
	}
	c.lose("m3-learner")
	c.Within(10*time.Second, "a third copy allows truncation", func() bool {
		c.putNew(written, 1)
		return truncated()
	})
	c.lose("m1-acceptor", "m1-learner", "m2-acceptor", "m2-learner")
	c.hasAll(written)
}

func TestMachineWithALostVolumeServesUsersAndHeals(t *testing.T) {
	t.Parallel()
	c, written := startMachines(t, "--heal-after", "1h", "--snapshot-slots", "20"), truth{}
	c.putNew(written, 100)
	lost := c.configuration().Disks[0]
	c.lose("m1-acceptor", "m1-learner")
	c.serves("m1-client", "without a vote")
	c.hasAll(written)
	c.awaitAnswer("m1-client", "/machine/livez", http.StatusOK, "")
	c.awaitAnswer("m1-client", "/machine/readyz", http.StatusServiceUnavailable, "")

	c.restartWith("--heal-after", "1s")
	c.awaitHealed(lost.Acceptor, lost.Store)
	c.awaitMachines("m1", "m2", "m3")
	c.equalStores()
	c.do("local kill m2")
	c.serves("m1-client", "with the new disk's vote")
}

func TestMachineRecoversWithoutTheOtherTwo(t *testing.T) {
	t.Parallel()
	const flags = "--without m2,m3 --onto m1"
	c, written := startMachines(t), truth{}
	c.putNew(written, 50)
	c.equalStores()
	c.do("local kill m2 m3")
	c.play([]drill{
		{"recover --without m2,m3", exit.Unavailable, "--onto"},
		{"recover " + flags, exit.OK, "do not restart m1"},
	})
	if r := c.recover(flags); !strings.Contains(r.Missing, "may have applied more") {
		t.Errorf("the recovery has no doubt: %s", r.Missing)
	}
	c.awaitMachines("m1")
	c.putNew(written, 5)
	c.lose("m2-acceptor", "m2-learner", "m3-acceptor", "m3-learner")
	c.play([]drill{{"member add m2 m3", exit.OK, ""}})
	c.awaitMachines("m1", "m2", "m3")
	c.hasAll(written)
	c.equalStores()
	c.do("local kill m1")
	c.serves("m2-client", "without the survivor")
}

func TestMachinesOverTheStateLimitTakeOnlyDeletes(t *testing.T) {
	t.Parallel()
	c := startMachines(t, "--state-limit-bytes", "1000000")
	value := strings.Repeat("v", 100_000)
	for i := range 11 {
		c.call(http.MethodPut, "m1-client", fmt.Sprint("/kv/large/", i), value)
	}
	awaitPuts := func(status int) {
		for _, id := range c.IDs(paxos.ClientRole) {
			c.Within(5*time.Second, fmt.Sprint(id, " answers a put with ", status), func() bool {
				return c.call(http.MethodPut, id, "/kv/small", "v") == status
			})
		}
	}
	awaitPuts(http.StatusInsufficientStorage)
	c.play([]drill{{"explain", exit.Unavailable, "--state-limit-bytes allows 1000000"}})
	c.awaitAnswer("m2-client", "/kv/large/0", http.StatusOK, "vvv")
	if status := c.call(http.MethodDelete, "m2-client", "/kv/large/?prefix", ""); status != http.StatusOK {
		t.Fatalf("a full state refuses a delete: status %d", status)
	}
	awaitPuts(http.StatusOK) // the learners compact history that exceeds half of the limit
	c.play([]drill{{"explain", exit.OK, "writes: yes"}})
}

// damageLearner restarts a machine with a directory that its learner refuses, and waits until the learner has stopped.
func (c *cluster) damageLearner(id paxos.NodeID) {
	c.t.Helper()
	c.must(c.Kill(id))
	c.must(os.WriteFile(filepath.Join(c.DataDir(id), "identity"), []byte("rot"), 0o600))
	c.must(c.Start(id))
	c.awaitAnswer(id.Neighbour(paxos.ClientRole), "/machine/readyz", http.StatusServiceUnavailable,
		string(id)+" has stopped")
}

func TestMachineVotesWhileItsLearnerRefusesItsDirectory(t *testing.T) {
	t.Parallel()
	c := startMachines(t)
	c.damageLearner("m1-learner")
	c.awaitAnswer("m1-acceptor", "/machine/livez", http.StatusOK, "")
	c.play([]drill{
		{"explain", exit.OK, "it has stopped, while its machine runs"},
		{"explain", exit.OK, "is damaged"},
		{"explain", exit.OK, "remove the cause, and restart m1"},
	})
	c.do("local kill m2")
	c.serves("m1-client", "with m1's vote and m3's learner")
	c.lose("m1-learner")
	c.awaitAnswer("m1-learner", "/kv/served", http.StatusOK, "with m1's vote")
}

func TestMachinesWithTLSAndUsers(t *testing.T) {
	t.Parallel()
	c := bootExactly(t, local.Options{Machines: 3, TLS: true})
	c.enableUsers("served")
	c.do("put secret 1")
	for _, id := range c.IDs(paxos.ClientRole) {
		c.serves(id, string(id))
		if status := c.status(id, "/kv/secret"); status != http.StatusForbidden {
			t.Errorf("%s answers %s, who may not read the key, with %d", id, users.Name, status)
		}
	}
	c.do("local add m4")
	c.do("member replace m1=m4")
	c.do("local remove m1")
	c.do("local kill m2")
	c.serves("m4-client", "with the vote of a new machine")
}
