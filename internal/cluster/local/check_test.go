package local

import (
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestCheckValidatesTheFlagsForAllNodes(t *testing.T) {
	for args, want := range map[string]string{
		"":                            "",
		"--log-level debug":           "",
		"--window 8 --tick 20ms":      "",
		"--id x":                      "--id cannot be set for all nodes",
		"--join 127.0.0.1:1":          "--join cannot be set",
		"--data /tmp":                 "--data cannot be set",
		"--cluster-name other":        "--cluster-name cannot be set",
		"--local=false":               "--local cannot be set",
		"--window 0":                  "--window: 0 is not between",
		"--log-level":                 "needs an argument",
		"--nonsense":                  "unknown flag: --nonsense",
		"--segment-bytes 4096":        "",
		"--segment-bytes 4095":        "acceptor1: --segment-bytes: 4095 is not",
		"--snapshot-slots 0":          "learner1: --snapshot-slots: 0 is not",
		"window":                      `"window" is not expected`,
		"--heartbeat 200ms --tick 1s": "shorter than --tick",
	} {
		c, err := New(Options{Dir: t.TempDir(), Args: strings.Fields(args)})
		testutil.Must(t, err)
		if err := c.Check(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: want %q, got %v", args, want, err)
		}
	}
}

func TestRequiringCertificatesClosesDNS(t *testing.T) {
	c, err := New(Options{Dir: t.TempDir(), TLS: true,
		Args: strings.Fields("--tls-require certificates --etcd-tls-cert c --etcd-tls-key k --etcd-tls-ca a")})
	testutil.Must(t, err)
	testutil.Must(t, c.Check())
	if n, _ := c.Node("client1"); n.DNS != "" || n.Etcd == "" {
		t.Errorf("client1 = %+v, want an etcd address and no DNS address", n)
	}
}

func TestArgumentsHaveOnlyTheFlagsOfTheRole(t *testing.T) {
	c, err := New(Options{Dir: "/d", Args: []string{"--log-level", "debug", "--snapshot-slots=9", "--segment-bytes", "4096"},
		AcceptorArgs: []string{"--allow-unsafe-filesystem", "--disk-limit-bytes", "65536"}})
	testutil.Must(t, err)
	testutil.Must(t, c.Check())
	for id, want := range map[paxos.NodeID]string{
		"proposer1": "--log-level=debug",
		"client2":   "--log-level=debug",
		"acceptor3": "--log-level=debug --segment-bytes=4096 --data /d/data/acceptor3 --allow-unsafe-filesystem --disk-limit-bytes 65536",
		"learner1":  "--log-level=debug --snapshot-slots=9 --data /d/data/learner1 --allow-unsafe-filesystem=true",
	} {
		n, _ := c.Node(id)
		_, got, _ := strings.Cut(strings.Join(c.arguments(n), " "), " --learners learner1,learner2 ")
		if got != want {
			t.Errorf("%s: arguments = %s, want %s", id, got, want)
		}
	}
}

func TestOptionsAreNotSavedIfStartFails(t *testing.T) {
	dir := t.TempDir()
	c := newFakeCluster(t, dir)
	c.opts.Program = []string{dir + "/nothing"}
	if err := c.Start("client1"); err == nil {
		t.Error("Start succeeds with a missing program")
	}
	if o, found, err := LoadOptions(dir); found || err != nil {
		t.Errorf("saved options = %+v, %v; want none", o, err)
	}
}
