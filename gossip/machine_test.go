package gossip

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

func TestMachineIsListedOnceForEachRole(t *testing.T) {
	o := Options{Node: "m1", REST: "fd00::1", Ports: map[paxos.RoleName]uint16{paxos.ProposerRole: 3001,
		paxos.AcceptorRole: 4001, paxos.ClientRole: 6001}}
	sent := o.metadata(time.Now())
	sent.Hint, sent.Etcd = Hint{Leader: "m1-proposer"}, "http://h:2379"
	got, err := decodeMetadata(sent.encode())
	if err != nil || got != sent {
		t.Fatalf("decoded %+v, %v; want %+v", got, err, sent)
	}
	g := &Gossip{table: newProcessTable("m1/x", "h:16001", got)}
	var rows []string
	for _, m := range g.Members() {
		rows = append(rows, fmt.Sprintln(m.ID, m.Machine, m.REST, m.Leads, m.Etcd))
	}
	want := []string{"m1-acceptor m1 [fd00::1]:4001 false \n", "m1-client m1 [fd00::1]:6001 false http://h:2379\n",
		"m1-proposer m1 [fd00::1]:3001 true \n"}
	if diff := cmp.Diff(want, rows); diff != "" {
		t.Error(diff)
	}
}

func TestMachineWithTheLongestNamesFitsIntoGossip(t *testing.T) {
	o := Options{Node: paxos.NodeID(strings.Repeat("m", 54)), REST: strings.Repeat("h", 253),
		Ports: map[paxos.RoleName]uint16{}}
	for _, role := range paxos.Roles() {
		o.Ports[role] = 65535
	}
	if err := o.check(); err != nil {
		t.Error(err)
	}
	if o.Node += "m"; o.check() == nil {
		t.Error("a name of 55 characters was accepted")
	}
}
