package gossip

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"paxos/paxos"
)

func TestStartRefusesInvalidOptions(t *testing.T) {
	good := testOptions("client1", paxos.ClientRole, "127.0.0.1:6001")
	taken := startNode(t, good)
	for name, c := range map[string]struct {
		change func(*Options)
		want   string
	}{
		"id":             {func(o *Options) { o.Node = "a/b" }, "letters, digits and hyphens"},
		"role":           {func(o *Options) { o.Role = "boss" }, `role "boss"`},
		"rest":           {func(o *Options) { o.REST = "here" }, "is not host:port"},
		"rest port":      {func(o *Options) { o.REST = "here:0" }, "port must be from 1 to 65535"},
		"rest host":      {func(o *Options) { o.REST = "0.0.0.0:6001" }, "can reach"},
		"size":           {func(o *Options) { o.REST = strings.Repeat("x", 400) + ":6001" }, "shorten it by"},
		"label":          {func(o *Options) { o.Label = strings.Repeat("x", 256) }, "255 are allowed"},
		"interval":       {func(o *Options) { o.RejoinInterval = -1 }, "negative"},
		"bind":           {func(o *Options) { o.Bind = "7946" }, "bind address"},
		"bind port":      {func(o *Options) { o.Bind = "127.0.0.1:gossip" }, "port must be from 0 to 65535"},
		"bind name":      {func(o *Options) { o.Bind = "nowhere.invalid:0" }, "nowhere.invalid"},
		"bind v6":        {func(o *Options) { o.Bind = "[::]:0" }, "requires an advertised address"},
		"bind zone":      {func(o *Options) { o.Bind = "[::1%lo]:0" }, "must not have a zone (%lo)"},
		"taken":          {func(o *Options) { o.Bind = taken.Address() }, "address already in use"},
		"advertise":      {func(o *Options) { o.Advertise = "pod" }, "advertised address"},
		"advertise zone": {func(o *Options) { o.Advertise = "[::1%lo]:1" }, "must not have a zone (%lo)"},
		"advertise any":  {func(o *Options) { o.Advertise = "0.0.0.0:0" }, "can reach"},
		"key missing":    {func(o *Options) { o.KeyFile = t.TempDir() + "/none" }, "read the key file"},
		"key not base64": {func(o *Options) { o.KeyFile = writeKeyFile(t, "secret!") }, "not base64"},
		"key size":       {func(o *Options) { o.KeyFile = randomKeyFile(t, 15) }, "has 15 bytes"},
	} {
		o := good
		c.change(&o)
		_, err := Start(o)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: Start() = %v, want an error with %q", name, err, c.want)
		}
	}
}

func TestAdvertise(t *testing.T) {
	o := testOptions("client1", paxos.ClientRole, "127.0.0.1:6001")
	o.Advertise = "localhost:7999"
	if a := startNode(t, o).Address(); a != "127.0.0.1:7999" {
		t.Error(a)
	}
	o.Advertise = "10.1.2.3:0"
	if a := startNode(t, o).Address(); !strings.HasPrefix(a, "10.1.2.3:") || strings.HasSuffix(a, ":0") {
		t.Error(a)
	}
}

func TestMemberJSON(t *testing.T) {
	m := Member{
		ID: "proposer1", Role: paxos.ProposerRole, REST: "10.0.0.1:3001", Gossip: "10.0.0.1:7946", State: Suspect,
		Started: 1<<53 + 1, Leads: true,
		Hint:   Hint{"proposer1", paxos.Ballot{Number: 1<<63 + 1, Proposer: "proposer1", Start: 10}},
		Others: []string{"10.0.0.2:3001"},
	}
	got, err := json.Marshal([]Member{m, {ID: "client1"}})
	if err != nil {
		t.Fatal(err)
	}
	want := `[{"id":"proposer1","role":"proposer","rest":"10.0.0.1:3001","gossip":"10.0.0.1:7946","state":"suspect",` +
		`"started":"9007199254740993","leads":true,"hint":{"leader":"proposer1","ballot":{"number":"9223372036854775809",` +
		`"proposer":"proposer1","start":"000000000000000a"}},"others":["10.0.0.2:3001"]},` +
		`{"id":"client1","role":"","rest":"","gossip":"","state":"","started":"0","leads":false}]`
	if string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestDepartedMembersAreBounded(t *testing.T) {
	own := metadata{ID: "client1", Role: paxos.ClientRole, REST: "127.0.0.1:1"}
	table := newProcessTable("client1/0", "127.0.0.1:2", own)
	g := &Gossip{table: table}
	begun := time.Unix(1000, 0)
	for i := range 3 * maxGone {
		name := fmt.Sprintf("learner%d/0", i)
		m := metadata{ID: paxos.NodeID(fmt.Sprintf("learner%d", i)), Role: paxos.LearnerRole, REST: "127.0.0.1:3"}
		table.markAlive(name, "127.0.0.1:4", m, false)
		table.markGone(name, begun.Add(time.Duration(i)))
	}
	if n := len(g.Members()); n != maxGone+1 {
		t.Errorf("got %d members, want %d departed ones and this node", n, maxGone)
	}
	last := paxos.NodeID(fmt.Sprintf("learner%d", 3*maxGone-1))
	if memberState(g, last) != Dead || memberState(g, "learner0") != "" {
		t.Error("want the members that left earliest to be dropped first")
	}
	changed := g.Changed()
	table.prune(begun.Add(goneRetention / 2))
	select {
	case <-changed:
		t.Error("Changed fired although nothing was pruned")
	default:
	}
	table.prune(begun.Add(2 * goneRetention))
	if n := len(g.Members()); n != 1 {
		t.Errorf("got %d members after the retention time, want only this node", n)
	}
	<-changed
}

func TestAsyncLogMapsLevelsAndDropsExcessLines(t *testing.T) {
	log := &recordingLog{}
	async := newAsyncLog(log)
	l := logger(async)
	l.Printf("[DEBUG] memberlist: chatter")
	l.Printf("[INFO] memberlist: talk")
	l.Printf("[WARN] memberlist: worry")
	l.Printf("[ERR] memberlist: trouble")
	l.Printf("[DEBUG] memberlist: Initiating push/pull sync with: %s %s", echoName, echoAddr{})
	for i := range 2 * cap(async.lines) {
		async.infof("line %d", i)
	}
	stop := make(chan struct{})
	close(stop)
	async.run(stop)
	for _, want := range []string{"debug memberlist: chatter", "debug memberlist: talk", "warn memberlist: worry",
		"warn memberlist: trouble", "the log was too slow"} {
		if !log.has(want) {
			t.Errorf("%q is missing", want)
		}
	}
	if log.has(echoName) {
		t.Error("the node's join with itself (echo.go) shows in the log")
	}
}

// The encoding of metadata is fixed, because other releases send and read it.
func TestMetadataEncodingIsStable(t *testing.T) {
	ballot := paxos.Ballot{Number: 300, Proposer: "p1", Start: 1 << 56}
	m := metadata{ID: "c1", Role: paxos.ClientRole, REST: "h:1", Started: 200, Hint: Hint{"p2", ballot}}
	lineage := fmt.Sprintf("3c%x", "cluster-"+strings.Repeat("A", 52))
	want := "0102633106636c69656e7403683a31c801027032ac02" + lineage + "0100000000000000"
	if got := fmt.Sprintf("%x", m.encode()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// FuzzCard checks that metadata which decodes also survives encoding and decoding again.
func FuzzCard(f *testing.F) {
	m := testOptions("client1", paxos.ClientRole, "127.0.0.1:6001").metadata(time.Now())
	f.Add(m.encode())
	m.Hint = Hint{"proposer1", paxos.Ballot{Number: 1 << 40, Proposer: "proposer1", Start: 1}}
	encoded := m.encode()
	f.Add(encoded)
	f.Add(encoded[:len(encoded)/2])
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeMetadata(b)
		if err != nil {
			return
		}
		again, err := decodeMetadata(m.encode())
		if err != nil || again != m {
			t.Errorf("%+v became %+v (%v)", m, again, err)
		}
	})
}

func TestLargestMetadataFits(t *testing.T) {
	m := metadata{ID: paxos.NodeID(strings.Repeat("n", 63)), Role: paxos.ProposerRole, Started: 1<<63 - 1}
	m.REST = strings.Repeat("x", 253) + ":65535" // the longest DNS name
	if err := m.checkSize(); err != nil {
		t.Error(err)
	}
	m.REST += strings.Repeat("0", memberlist.MetaMaxSize)
	if err := m.checkSize(); err == nil {
		t.Error("too large and not refused")
	}
}
