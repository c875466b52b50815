package storeconfig_test

import (
	"fmt"
	"strings"
	"testing"

	"paxos/internal/store/storeconfig"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"
)

const threeMachines = "--machines m1=10.0.0.1,m2=10.0.0.2,m3=[fd00::3]:7003 --data /d "

func parseMachine(line string) (*storeconfig.Machine, error) {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	m := storeconfig.MachineFlags(set)
	if err := set.Parse(strings.Fields(line)); err != nil {
		return nil, err
	}
	return m, m.Check()
}

func TestMachineDerivesItsNodes(t *testing.T) {
	m, err := parseMachine(threeMachines + "--machine m1 --etcd-listen 10.0.0.1:2379 --learner-data /other")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, n := range m.Nodes {
		got = append(got, fmt.Sprint(n.ID, " ", n.Listen, " ", n.Data, " ", n.EtcdListen))
	}
	n := m.Nodes[0]
	got = append(got, fmt.Sprint(n.GossipListen, n.Join, n.Acceptors, n.Learners, m.Alone))
	want := []string{"m1-proposer 10.0.0.1:3001  ", "m1-acceptor 10.0.0.1:4001 /d/acceptor ",
		"m1-learner 10.0.0.1:5001 /other ", "m1-client 10.0.0.1:6001  10.0.0.1:2379",
		"10.0.0.1:16001[10.0.0.2:16001 [fd00::3]:17003] [m1-acceptor m2-acceptor m3-acceptor] " +
			"[m1-learner m2-learner m3-learner] false"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestMachineInAPodBindsAllAddressesAndAdvertisesOne(t *testing.T) {
	m, err := parseMachine(threeMachines + "--machine m2 --address 10.9.9.9:6000 --bind 0.0.0.0 " +
		"--gossip-listen 0.0.0.0:7946 --roles acceptor")
	if err != nil {
		t.Fatal(err)
	}
	n := m.Nodes[0]
	got := fmt.Sprint(len(m.Nodes), " ", n.Listen, " ", n.Advertise, " ", n.GossipAdvertise, n.Join)
	if want := "1 0.0.0.0:4000 10.9.9.9:4000 10.9.9.9:7946[10.0.0.1:7946 [fd00::3]:7946]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A machine that is Alone initialises a cluster by itself. If it were meant to join one, that would make a second
// cluster.
func TestMachineIsAloneOnlyWithoutPeers(t *testing.T) {
	for more, want := range map[string]bool{"": true, "--join 10.0.0.9:14001": false, "--acceptors a,b,c": false,
		"--machine m2 --address 10.0.0.2": false} {
		m, err := parseMachine("--machine m1 --machines m1=127.0.0.1 --data /d " + more)
		if err != nil || m.Alone != want {
			t.Errorf("with %q: alone is %t, error %v", more, m.Alone, err)
		}
	}
}

func TestMachineRefusesWrongFlags(t *testing.T) {
	const m1 = threeMachines + "--machine m1 "
	for line, want := range map[string]string{
		threeMachines:                     "--machine is required",
		"--machine m1":                    "--machines is required",
		threeMachines + "--machine m4":    "needs --address",
		threeMachines + "--machine local": "reserved",
		threeMachines + "--machine " + strings.Repeat("m", 55): "1 to 54",
		"--machine m1 --machines m1=h":                         "--data is required",
		m1 + "--machines 10.0.0.4":                             "not NAME=HOST",
		m1 + "--machines m1=10.0.0.4":                          "named twice",
		m1 + "--machines m4=10.0.0.1":                          "same address",
		m1 + "--machines m4=10.0.0.4:2379":                     "not between 3001 and 55535",
		m1 + "--machines m4=http://h":                          "--machines",
		m1 + "--address 0.0.0.0":                               "--bind names",
		m1 + "--roles witness":                                 "--roles",
		m1 + "--roles acceptor --etcd-listen h:2379":           "need the role client",
		m1 + "--truncate-learners 1":                           "not allowed on a machine",
		m1 + "--learner-data /d/acceptor/":                     "its own directory",
		m1 + "--state-limit-bytes -1":                          "negative",
		m1 + "--id m1":                                         "unknown flag",
	} {
		if _, err := parseMachine(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestMachineHeartbeatFollowsTheElectionTimeout(t *testing.T) {
	cases := map[string]string{"": "100ms", "--election-timeout 2s": "500ms", "--heartbeat 40ms": "40ms"}
	for flags, want := range cases {
		m, err := parseMachine(threeMachines + "--machine m1 " + flags)
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Nodes[0].Heartbeat.String(); got != want {
			t.Errorf("with %q the heartbeat is %s, want %s", flags, got, want)
		}
	}
}
