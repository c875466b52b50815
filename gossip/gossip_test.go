package gossip

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

func TestOneSeedIsEnough(t *testing.T) {
	t.Parallel()
	for _, g := range startThreeNodes(t) {
		var rows []string
		for _, m := range g.Members() {
			rows = append(rows, fmt.Sprint(m.Role, " ", m.ID, " ", m.REST, " ", m.State))
		}
		want := []string{
			"acceptor acceptor1 127.0.0.1:4001 alive",
			"acceptor acceptor2 127.0.0.1:4002 alive",
			"proposer proposer1 127.0.0.1:3001 alive",
		}
		if !slices.Equal(rows, want) {
			t.Errorf("members %q, want %q", rows, want)
		}
		if ids := g.Of(paxos.AcceptorRole); !slices.Equal(ids, []paxos.NodeID{"acceptor1", "acceptor2"}) {
			t.Errorf("Of(acceptor) = %q, want both acceptors", ids)
		}
		if a := g.Addresses("proposer1"); !slices.Equal(a, []string{"127.0.0.1:3001"}) {
			t.Errorf("Addresses(proposer1) = %q, want its REST address", a)
		}
		if a := g.Addresses("nobody"); len(a) != 0 {
			t.Errorf("addresses of an unknown node: %q", a)
		}
	}
}

func TestRestartOnAnotherAddress(t *testing.T) {
	t.Parallel()
	all := startThreeNodes(t)
	kill(all[1])
	begun := time.Now()
	o := testOptions("acceptor2", paxos.AcceptorRole, "127.0.0.1:4999", all[0].Address())
	restarted := startNode(t, o)
	for _, g := range []*Gossip{all[0], all[2], restarted} {
		testutil.Until(t, "the new address comes first", func() bool {
			a := g.Addresses("acceptor2")
			return len(a) > 0 && a[0] == "127.0.0.1:4999"
		})
	}
	t.Logf("a node killed and restarted elsewhere is found everywhere after %v", time.Since(begun).Round(time.Millisecond))
	testutil.Until(t, "the old process is declared dead", func() bool {
		return slices.Equal(all[2].Addresses("acceptor2"), []string{"127.0.0.1:4999"})
	})
}

func TestSilentMemberIsSuspectThenDead(t *testing.T) {
	t.Parallel()
	all := startThreeNodes(t)
	kill(all[1])
	testutil.Until(t, "suspect", func() bool { return memberState(all[0], "acceptor2") == Suspect })
	if ids := all[0].Of(paxos.AcceptorRole); !slices.Contains(ids, "acceptor2") {
		t.Errorf("a suspect member is missing in %q", ids)
	}
	for _, g := range []*Gossip{all[0], all[2]} {
		testutil.Until(t, "dead", func() bool { return memberState(g, "acceptor2") == Dead })
		if ids := g.Of(paxos.AcceptorRole); slices.Contains(ids, "acceptor2") {
			t.Errorf("a dead member is among %q", ids)
		}
		if a := g.Addresses("acceptor2"); !slices.Equal(a, []string{"127.0.0.1:4002"}) {
			t.Errorf("addresses %q, want the last known address", a)
		}
	}
}

func TestStoppedMemberHasStateLeft(t *testing.T) {
	t.Parallel()
	all := startThreeNodes(t)
	changed := all[0].Changed()
	for range 2 {
		if err := all[1].Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for _, g := range []*Gossip{all[0], all[2]} {
		testutil.Until(t, "left", func() bool { return memberState(g, "acceptor2") == Left })
		if a := g.Addresses("acceptor2"); len(a) != 0 {
			t.Errorf("addresses %q of a member that left", a)
		}
	}
	select {
	case <-changed:
	default:
		t.Error("the change was not signalled")
	}
	if s := memberState(all[1], "acceptor2"); s != Left {
		t.Errorf("the stopped node sees itself as %s, want left", s)
	}
	if _, err := all[1].Join([]string{all[0].Address()}); err == nil || !strings.Contains(err.Error(), "stopped") {
		t.Errorf("join after stop: %v", err)
	}
}

func TestStopReturnsWhenItsContextEnds(t *testing.T) {
	t.Parallel()
	g := startNode(t, testOptions("client1", paxos.ClientRole, "127.0.0.1:6001"))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := g.Stop(ctx); err != nil && !strings.Contains(err.Error(), "still stopping") {
		t.Fatal(err)
	}
	if err := g.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestSeedThatStartsLateIsJoined(t *testing.T) {
	t.Parallel()
	later := ports.Free(t)
	log := &recordingLog{}
	_, port, _ := net.SplitHostPort(later)
	o := testOptions("learner1", paxos.LearnerRole, "127.0.0.1:5001", "localhost:"+port)
	o.Log = log
	a := startNode(t, o)
	testutil.Until(t, "the log says that nobody answers", func() bool { return log.has("warn", "no seed answers yet") })
	o = testOptions("learner2", paxos.LearnerRole, "127.0.0.1:5002", later) // its only seed is itself
	o.Bind = later
	b := startNode(t, o)
	for _, g := range []*Gossip{a, b} {
		testutil.Until(t, "the late seed is found", func() bool { return len(g.Of(paxos.LearnerRole)) == 2 })
	}
}

func TestJoin(t *testing.T) {
	t.Parallel()
	a := startNode(t, testOptions("client1", paxos.ClientRole, "127.0.0.1:6001"))
	b := startNode(t, testOptions("client2", paxos.ClientRole, "127.0.0.1:6002"))
	for host, want := range map[string]string{
		"127.0.0.1:1":       "refused",
		"127.0.0.1:x":       "port",
		"127.0.0.1:70000":   "port",
		":7946":             "host is missing",
		"nowhere.invalid:1": "nowhere.invalid",
		"a:b:c":             "host:port",
		"http://x:1":        "host:port",
	} {
		n, err := a.Join([]string{host})
		if n != 0 || err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("Join(%s) = %d, %v; want one line with %q", host, n, err, want)
		}
	}
	if _, err := a.Join(nil); err == nil {
		t.Error("Join without addresses succeeded")
	}
	if n, err := a.Join([]string{"127.0.0.1:1", b.Address()}); n != 1 || err != nil {
		t.Errorf("one of two answers: %d, %v", n, err)
	}
	testutil.Until(t, "joined", func() bool { return len(a.Members()) == 2 && len(b.Members()) == 2 })
}

func TestAnotherLabelIsIgnored(t *testing.T) {
	t.Parallel()
	a := startNode(t, testOptions("client1", paxos.ClientRole, "127.0.0.1:6001"))
	o := testOptions("client2", paxos.ClientRole, "127.0.0.1:6002", a.Address())
	o.Label = "another"
	b := startNode(t, o)
	wantNoJoin(t, a, b)
}

func TestEncryption(t *testing.T) {
	t.Parallel()
	key := randomKeyFile(t, 32)
	start := func(id paxos.NodeID, key string, seeds ...string) *Gossip {
		o := testOptions(id, paxos.ClientRole, "127.0.0.1:6001", seeds...)
		o.KeyFile = key
		return startNode(t, o)
	}
	a := start("client1", key)
	wantNoJoin(t, a, start("client3", randomKeyFile(t, 16), a.Address()))
	wantNoJoin(t, a, start("client4", "", a.Address()))
	b := start("client2", key, a.Address())
	for _, g := range []*Gossip{a, b} {
		testutil.Until(t, "the same key", func() bool { return len(g.Members()) == 2 })
	}
	// A node learns the state Suspect by joining itself (echo.go). That must also work with a key and a label.
	kill(b)
	testutil.Until(t, "suspect", func() bool { return memberState(a, "client2") == Suspect })
}

func TestTwoProcessesUnderOneID(t *testing.T) {
	t.Parallel()
	seed := startNode(t, testOptions("client1", paxos.ClientRole, "127.0.0.1:6001"))
	startNode(t, testOptions("proposer1", paxos.ProposerRole, "127.0.0.1:3001", seed.Address()))
	testutil.Until(t, "the first", func() bool { return len(seed.Addresses("proposer1")) == 1 })
	startNode(t, testOptions("proposer1", paxos.ProposerRole, "127.0.0.1:3002", seed.Address()))
	testutil.Until(t, "both, the newer first", func() bool {
		return slices.Equal(seed.Addresses("proposer1"), []string{"127.0.0.1:3002", "127.0.0.1:3001"})
	})
	if ids := seed.Of(paxos.ProposerRole); !slices.Equal(ids, []paxos.NodeID{"proposer1"}) {
		t.Errorf("Of(proposer) = %q, want proposer1 once", ids)
	}
	rows := seed.Members()
	if len(rows) != 2 || rows[1].REST != "127.0.0.1:3002" || !slices.Equal(rows[1].Others, []string{"127.0.0.1:3001"}) {
		t.Errorf("Members() = %+v, want the newer process, with the older in Others", rows)
	}
}

func TestLeaderHint(t *testing.T) {
	t.Parallel()
	all := startThreeNodes(t)
	a, c := all[0], all[2]
	d := startNode(t, testOptions("proposer2", paxos.ProposerRole, "127.0.0.1:3002", a.Address()))
	hint := func(n paxos.Number, id paxos.NodeID) Hint {
		return Hint{id, paxos.Ballot{Number: n, Proposer: id, Start: 1<<63 + 7}}
	}
	wantLeader := func(h Hint) {
		t.Helper()
		for _, g := range append(all, d) {
			testutil.Until(t, "the leader is "+string(h.Leader), func() bool { return g.Leader() == h })
		}
	}
	a.SetLeader(hint(99, "proposer2")) // a claim about another node, which does not count
	c.SetLeader(hint(7, "proposer1"))
	wantLeader(hint(7, "proposer1"))
	d.SetLeader(hint(8, "proposer2"))
	wantLeader(hint(8, "proposer2"))
	for n := range paxos.Number(1000) {
		d.SetLeader(hint(n+9, "proposer2"))
	}
	wantLeader(hint(1008, "proposer2"))
	d.SetLeader(hint(1, paxos.NodeID(strings.Repeat("x", 64)))) // ignored, because the id is too long
	d.SetLeader(Hint{})
	wantLeader(hint(7, "proposer1"))
	kill(c)
	testutil.Until(t, "the dead leader is forgotten", func() bool { return a.Leader() == Hint{} })
}

// foreignDelegate plays another program in the same memberlist, which publishes arbitrary metadata.
type foreignDelegate struct {
	delegate
	meta []byte
}

func (f *foreignDelegate) NodeMeta(int) []byte           { return f.meta }
func (f *foreignDelegate) LocalState(bool) []byte        { return nil }
func (f *foreignDelegate) MergeRemoteState([]byte, bool) {}

func TestForeignMetadataIsIgnoredAndLogged(t *testing.T) {
	t.Parallel()
	log := &recordingLog{}
	o := testOptions("client1", paxos.ClientRole, "127.0.0.1:6001")
	o.Log = log
	g := startNode(t, o)
	good := testOptions("other", paxos.ClientRole, "127.0.0.1:6009").metadata(time.Now()).encode()
	for name, meta := range map[string][]byte{
		"empty": nil, "garbled": []byte("\x01\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"),
		"future": {2, 1, 2, 3}, "mine/1": good, "long": bytes.Repeat([]byte{1}, memberlist.MetaMaxSize),
	} {
		c := memberlist.DefaultLocalConfig()
		c.Name, c.BindAddr, c.BindPort, c.Label = name, "127.0.0.1", 0, "test"
		c.Delegate, c.Logger = &foreignDelegate{meta: meta}, logger(newAsyncLog(nil))
		list, err := memberlist.Create(c)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = list.Shutdown() })
		if _, err := list.Join([]string{g.Address()}); err != nil {
			t.Fatal(err)
		}
		testutil.Until(t, name+" is logged", func() bool { return log.has("warn", `"`+name+`"`, "ignoring") })
	}
	if rows := g.Members(); len(rows) != 1 {
		t.Errorf("Members() = %+v, want only this node", rows)
	}
}
