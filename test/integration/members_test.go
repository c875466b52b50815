//go:build full

package integration

import (
	"encoding/json"
	"fmt"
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
)

// do runs paxosctl once, demands exit code 0, and gives the output.
func (c *cluster) do(line string) string {
	c.t.Helper()
	code, out := c.ctl(line + " --data " + c.Dir())
	if strings.HasPrefix(line, "local ") {
		c.reload()
	}
	if code != 0 {
		c.t.Fatalf("paxosctl %s: exit code %d:\n%s", line, code, out)
	}
	return out
}

// reload learns of the nodes that paxosctl has added or removed.
func (c *cluster) reload() {
	c.t.Helper()
	o, _, err := local.Saved(c.Dir())
	c.must(err)
	o.Program = c.Options.Program
	c.SetOptions(o)
}

// clone returns a handle on the same processes, whose options change independently.
func (c *cluster) clone() *cluster {
	base := *c.Cluster
	return &cluster{&base, c.t, c.authorization}
}

// configuration is the newest that a learner knows.
func (c *cluster) configuration() *paxos.Configuration {
	newest := &paxos.Configuration{}
	for _, id := range c.IDs(paxos.LearnerRole) {
		var h client.Health
		if c.Get(id, "/health", &h) && h.Configuration != nil && h.Configuration.At > newest.At {
			newest = h.Configuration
		}
	}
	return newest
}

// startWithMembers is start, and waits until members can change.
func startWithMembers(t *testing.T, args ...string) *cluster {
	t.Helper()
	c := start(t, args...)
	c.Within(20*time.Second, "the first configuration is in the log", func() bool { return c.configuration().At > 0 })
	return c
}

// checkedLoad is writers of which none may fail, and readers of which none may see an old value. Both go through the
// client services, so they outlive learners.
type checkedLoad struct {
	*counters
	ladders *ladders
}

func (c *cluster) startCheckedLoad() checkedLoad {
	own := c.clone() // which reload leaves alone
	return checkedLoad{own.startLoad("counters/"), own.laddersAt(2, 1, c.IDs(paxos.ClientRole))}
}

func (l checkedLoad) end(what string) {
	l.c.t.Helper()
	l.counters.end(what)
	l.ladders.Stop()
	got := l.ladders.now()
	l.c.t.Logf("beside them %d writes, and %d reads of which none was stale; %d reads were refused", got.writes,
		got.reads, got.refusals)
	if got.reads == 0 {
		l.c.t.Error("no read was answered")
	}
}

func TestEveryMemberIsReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t)
	l := c.startCheckedLoad()
	for _, line := range []string{
		"local add acceptor4 acceptor5",
		"member add acceptor4 acceptor5",
		"member remove acceptor4 acceptor5",
		"local remove acceptor4 acceptor5",
		"local add acceptor6 acceptor7 acceptor8 learner3 learner4",
		"member replace acceptor1=acceptor6",
		"local remove acceptor1",
		"member replace acceptor2=acceptor7 learner1=learner3",
		"local remove acceptor2 learner1",
		"member replace acceptor3=acceptor8",
		"member replace learner2=learner4",
		"local remove acceptor3 learner2",
	} {
		if out := c.do(line); strings.HasPrefix(line, "member ") {
			t.Logf("%s\n%s", line, out)
		}
		l.progress()
	}
	l.end("3 → 5 → 3 acceptors, and all members replaced")
	now := c.configuration()
	want := []paxos.NodeID{"acceptor6", "acceptor7", "acceptor8", "learner3", "learner4"}
	if got := slices.Concat(now.Acceptors(), now.Learners); !slices.Equal(got, want) || !now.Complete() {
		t.Fatalf("the configuration is %+v", now)
	}
	c.equalStores()

	// The flags of all nodes still name the first members, of which none is left.
	before := c.keys()
	c.must(c.Kill())
	c.must(c.Start())
	c.hasKeys(before)
}

// keys gives all keys with their values, read linearizably.
func (c *cluster) keys() (text string) {
	c.t.Helper()
	c.Within(30*time.Second, "the store is read", func() bool {
		var page struct{ Keys []struct{ Key, Value string } }
		ok := c.Get(c.IDs(paxos.ClientRole)[0], "/kv?prefix&limit=10000", &page)
		b, err := json.Marshal(page.Keys)
		c.must(err)
		text = string(b)
		return ok
	})
	return text
}

func (c *cluster) hasKeys(want string) {
	c.t.Helper()
	if got := c.keys(); got != want || !strings.Contains(got, "Value") {
		c.t.Errorf("the store has\n%.2000s\nand should have\n%.2000s", got, want)
	}
}

// lose kills acceptors or learners, and starts them with empty directories.
func (c *cluster) lose(ids ...paxos.NodeID) {
	c.t.Helper()
	c.must(c.Kill(ids...))
	for _, id := range ids {
		c.must(os.RemoveAll(c.DataDir(id)))
	}
	c.must(c.Start(ids...))
}

// awaitHealed waits until the configuration is complete with another disk of an acceptor than one.
func (c *cluster) awaitHealed(id paxos.NodeID, lost paxos.StoreID) {
	c.t.Helper()
	c.Within(30*time.Second, string(id)+" is healed", func() bool {
		now := c.configuration()
		store := paxos.StoreIn(now.Disks, id)
		return store != 0 && store != lost && now.Complete()
	})
}

func TestOneDiskAfterTheOtherIsLostAndHeals(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t, "--heal-after", "1s")
	l := c.startCheckedLoad()
	for _, disk := range c.configuration().Disks {
		c.lose(disk.Acceptor)
		c.awaitHealed(disk.Acceptor, disk.Store)
		l.progress()
	}
	l.end("all three disks lost in turn")
	c.equalStores()

	before := c.keys()
	c.must(c.Kill())
	c.must(c.Start())
	c.hasKeys(before)
}

func TestADamagedDiskIsPutAsideAndHeals(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t, "--heal-after", "1s")
	l := c.startCheckedLoad()
	disk := c.configuration().Disks[0]
	c.must(c.Kill(disk.Acceptor))
	files, err := filepath.Glob(filepath.Join(c.DataDir(disk.Acceptor), "*"))
	c.must(err)
	for _, name := range files {
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		c.must(err)
		_, err = f.WriteAt([]byte("rot"), 40)
		c.must(err)
		c.must(f.Close())
	}
	c.must(c.Start(disk.Acceptor))
	c.awaitHealed(disk.Acceptor, disk.Store)
	l.end("a damaged disk")
	if aside, _ := filepath.Glob(filepath.Join(c.DataDir(disk.Acceptor), "*.aside")); len(aside) == 0 {
		t.Error("the damaged files were not kept")
	}
}

func TestAChangeDoesNotUndoThatOfAnotherOperator(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t)
	c.do("local add acceptor4 learner3")
	c.must(c.Kill("learner2")) // so the first change waits, until the second one replaces that learner
	ended := make(chan string, 1)
	go func() {
		code, out := c.ctl("member add acceptor4 --data " + c.Dir())
		ended <- fmt.Sprint(code, " ", out)
	}()
	c.Within(20*time.Second, "the first change has begun", func() bool {
		now := c.configuration()
		return now.Number == 1 && now.Since != 0
	})
	c.do("member replace learner2=learner3")
	if out := <-ended; !strings.HasPrefix(out, "0 ") {
		t.Errorf("the first command: %s", out)
	}
	if now := c.configuration(); !now.ListsAcceptor("acceptor4") ||
		!slices.Equal(now.Learners, []paxos.NodeID{"learner1", "learner3"}) {
		t.Errorf("the configuration is %+v", now)
	}
}

func TestChangesThatWouldHarmAreRefused(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t)
	c.play([]drill{
		{"member replace acceptor1=acceptor2", exit.Conflict, "is a member already"},
		{"member remove proposer1 proposer2 proposer3", exit.Conflict, "no proposer would be left"},
		{"member remove proposer1 proposer2", 0, "proposer2 no longer leads"},
		{"member remove proposer3", exit.Conflict, "no proposer would be left"},
		{"put a 1", 0, ""},
	})
}
