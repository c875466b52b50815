package service_test

import (
	"crypto/tls"
	"net/http"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// These clusters have certificates, but require TLS of nobody.
var (
	laxMachines = testcluster.Options{Machines: 3, TLS: true, Flags: []string{"--tls-require=none"}}
	laxNodes    = testcluster.Options{Nodes: testcluster.OneOfEach(), TLS: true, Flags: laxMachines.Flags}
	withoutTLS  = []string{"--tls-cert=", "--tls-key=", "--tls-ca=", "--tls-require="}
)

func restartRequiring(c *testcluster.Cluster, h *testcluster.Host, requirement string) {
	h.Stop()
	h.Flags = []string{"--tls-require=" + requirement, "--dns-listen="}
	h.Start()
	c.AwaitReady(h)
	c.Sleep(2 * time.Second)
}

// servedRequests sends the hosts requests for keys, and requests that nodes send each other. It returns the requests
// that succeeded.
func servedRequests(caller tlsCaller, hosts ...*testcluster.Host) (served []string) {
	for _, h := range hosts {
		try := func(role paxos.RoleName, port int, line, body string) {
			if h.Has(role) && caller.status(h.Address(port), line, body) == http.StatusOK {
				served = append(served, string(h.ID(role))+" "+line)
			}
		}
		for role, line := range map[paxos.RoleName]string{
			paxos.ProposerRole: "DELETE /hold",
			paxos.LearnerRole:  "GET /snapshot",
			paxos.ClientRole:   "GET /kv/k?consistency=stale",
		} {
			try(role, testcluster.Port(role), line, "")
		}
		try(paxos.AcceptorRole, testcluster.Port(paxos.AcceptorRole), "POST /survey", "{}")
		try(paxos.ClientRole, testcluster.ConsulPort, "GET /v1/kv/k?stale", "")
		try(paxos.ClientRole, testcluster.EtcdPort, "POST /v3/kv/range", `{"key":"aw==","serializable":true}`)
	}
	return served
}

func TestTLSRequirementIsAdoptedOnlyFromNodesWithCertificates(t *testing.T) {
	testcluster.Run(t, laxNodes, func(t *testing.T, c *testcluster.Cluster) {
		h, a := c.Host("learner1"), c.Authority
		for _, config := range []*tls.Config{nil, a.Client(), a.Client(a.User(t, "root"))} {
			response, err := newTLSCaller(c, config).open(h.Address(testcluster.Port(h.Role)), "POST /learn", "",
				"Connection: Upgrade", "Upgrade: x-paxos/1", "Paxos-From: client7", "Paxos-To: learner1",
				"Paxos-Reads: 99", "Paxos-Tls: certificates 9")
			if err != nil || response.StatusCode != http.StatusSwitchingProtocols {
				t.Fatalf("no stream: %v, %v", response, err)
			}
			testutil.Must(t, response.Body.Close())
		}
		if servedRequests(newTLSCaller(c, nil), h) == nil {
			t.Error("a caller without a node's certificate has raised the requirement")
		}
		restartRequiring(c, h, "all")
		testutil.Must(t, h.Do(h.Role, "GET /kv/k?consistency=stale", "", "Paxos-Tls: none 9").Want(503, "requires"))
	})
}
