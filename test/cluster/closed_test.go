//go:build full

package cluster

import (
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"paxos/client"
	"paxos/gossip"
	"paxos/internal/base/exit"
	"paxos/internal/security/certs"
	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/outsider"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// runClosedCluster runs a test with nodes, not yet started, that create a closed cluster: one that requires TLS and
// users from the start. Such tests hash passwords, so they do not run in parallel.
func runClosedCluster(t *testing.T, machines int, test func(*testing.T, *driver)) {
	o := testcluster.Options{Machines: machines, TLS: true, GossipKey: true, Stopped: true}
	testcluster.Run(t, o, func(t *testing.T, cluster *testcluster.Cluster) { test(t, newDriver(t, cluster)) })
}

func (c *driver) passwordFile(password string) string {
	file := filepath.Join(c.t.TempDir(), "password")
	c.must(os.WriteFile(file, []byte(password+"\n"), 0o600))
	return file
}

// addAppUser adds the user app with rights to the prefix app/, and returns its Authorization header.
func (c *driver) addAppUser() string {
	c.mustCtl("user add app --prefix app/ --new-password-file " + c.passwordFile("secret"))
	return "Authorization: " + client.Basic("app", "secret")
}

// wantOutput runs paxosctl, and checks its exit code and that its output contains all texts.
func (c *driver) wantOutput(line string, code int, texts ...string) {
	c.t.Helper()
	got, out := c.ctl(line)
	if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		c.t.Errorf("paxosctl %s: want exit code %d and %q, got %d:\n%s", line, code, texts, got, out)
	}
}

// startOutsider starts a caller without credentials, which keeps trying to read and to write ("plant" keys and users)
// at every port of these hosts, or else of all hosts.
func (c *driver) startOutsider(ids ...paxos.NodeID) *outsider.Outsider {
	var ports []outsider.Port
	for _, h := range c.hosts(ids...) {
		for _, role := range paxos.Roles() {
			if h.Has(role) {
				ports = append(ports, outsider.Port{API: role, Address: h.Address(testcluster.Port(role))})
			}
		}
		if h.Has(paxos.ClientRole) {
			ports = append(ports, outsider.Port{API: outsider.Etcd, Address: h.Address(testcluster.EtcdPort)},
				outsider.Port{API: outsider.Consul, Address: h.Address(testcluster.ConsulPort)})
		}
	}
	return outsider.Start(c.t, outsider.Options{Ports: ports, Pause: 100 * time.Millisecond, Dial: c.cluster.Dial})
}

func TestClosedClusterNeverServesAnOutsider(t *testing.T) {
	initialise := func(c *driver) { c.mustCtl("init") }
	postInit := func(c *driver) { c.must(c.host("m1").Do(paxos.AcceptorRole, "POST /init", "").Err()) }
	restore := func(c *driver) { c.mustCtl("restore " + firstVersionBackup(c.t)) }
	type variant struct {
		name     string
		machines int
		create   func(*driver)
	}
	for _, w := range testutil.Sample(t, 1, []variant{
		{"init of nodes", 0, initialise},
		{"init of machines", 3, initialise},
		{"POST /init", 3, postInit},
		{"a machine by itself", 1, func(*driver) {}},
		{"restore to nodes", 0, restore},
		{"restore to machines", 3, restore},
	}) {
		t.Run(w.name, func(t *testing.T) {
			runClosedCluster(t, w.machines, func(t *testing.T, c *driver) {
				o := c.startOutsider()
				defer o.Stop()
				c.start()
				c.cluster.Sleep(2 * time.Second)
				o.TryAll()
				w.create(c)
				c.awaitCtl("explain", exit.OK, "access: closed: callers need a user")
				c.mustCtl("put private v")
				o.TryAll()
				if w.machines != 1 { // the first snapshot, if there is one, has no users
					c.kill()
					c.loseDisks(c.IDs(paxos.AcceptorRole)[1:]...)
					c.start()
					c.cluster.Sleep(2 * time.Second)
					o.TryAll()
					c.runRecovery("--allow-older")
					c.awaitCtl("explain", exit.OK, "access: closed: callers need a user")
				}
				c.wantOutput("get private", exit.OK, "v")
				c.wantOutput("auth disable", exit.Usage, "is closed", "--insecure")
				for _, line := range []string{"get --prefix planted", "get --prefix +", "user list"} {
					if _, out := c.ctl(line); strings.Contains(out, "planted\n") || strings.Contains(out, "+\n") {
						t.Errorf("paxosctl %s:\n%s", line, out)
					}
				}
			})
		})
	}
}

func TestClosedClusterServesItsProgramAndDiscovery(t *testing.T) {
	runClosedCluster(t, 3, func(_ *testing.T, c *driver) {
		c.leaveLoopback() // on loopback, credentials may always be sent
		c.start()
		c.mustCtl("init")
		app, m1 := c.addAppUser(), c.host("m1")
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/app/k", "v", app).Err())
		c.must(m1.Do(paxos.ClientRole, "GET /ui/api/values", "", app).Err())
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/other", "v", app).Want(http.StatusForbidden, "app"))
		c.must(m1.Consul("PUT /v1/agent/service/register", `{"Name":"web","Address":"10.0.0.7"}`).Err())
		c.cluster.Await("DNS", func() error {
			if answer, err := m1.DNS("web.service.consul", dns.TypeA); err != nil || len(answer.Answer) != 1 {
				return fmt.Errorf("%v, %w", answer, err)
			}
			return nil
		})
		c.restartWith("--insecure=true")
		c.awaitCtl("auth disable", exit.OK, "")
		c.awaitCtl("explain", exit.OK, "access: open: whoever reaches a port")
	})
}

func TestNewClusterMustNotBePartlyOpen(t *testing.T) {
	runClosedCluster(t, 3, func(t *testing.T, c *driver) {
		c.host("m1").Flags = []string{"--insecure=true"}
		c.start()
		c.cluster.Sleep(2 * time.Second)
		for _, line := range []string{"init", "restore " + firstVersionBackup(c.t)} {
			c.wantOutput(line, exit.Usage, "closed at m2, m3", "TLS and a gossip key", "--insecure")
		}
		if _, out := c.ctl("explain"); !strings.Contains(out, "first start all nodes with TLS") {
			t.Errorf("explain recommends an init that is refused:\n%s", out)
		}
		c.must(c.host("m1").Do(paxos.AcceptorRole, "POST /init", "").Want(http.StatusBadRequest, "open-cluster"))
		c.restartWith("--insecure=true")
		c.mustCtl("init") // succeeds, so the refused commands changed nothing
	})
}

func TestTokenOfARestoredCopyIsRefused(t *testing.T) {
	runClosedCluster(t, 3, func(t *testing.T, c *driver) {
		c.start()
		c.mustCtl("init")
		c.addAppUser()
		trial := newDriver(t, c.cluster.NewCluster(testcluster.Options{Machines: 3, GossipKey: true, Stopped: true}))
		trial.start()
		trial.wantOutput("restore "+c.backUp(""), exit.OK, "are those of the backup", "the role root belongs to root")
		var login client.Login
		c.must(trial.host("m1").Do(paxos.ClientRole, "POST /auth/login", "").Decode(&login))
		bearer := "Authorization: " + client.Bearer(login.Token)
		c.must(trial.host("m2").Do(paxos.ClientRole, "PUT /kv/k", "v", bearer).Err())
		c.must(c.host("m2").Do(paxos.ClientRole, "PUT /kv/k", "v", bearer).Want(http.StatusUnauthorized, "token"))
	})
}

// A learner records in its file "rights" how recent the users' rights were that it has applied. If it restarts from an
// older snapshot, it must serve only operators. The cluster was not created closed, so only that file shows it.
func TestLearnerNeverServesOlderRights(t *testing.T) {
	o := testcluster.Options{Machines: 3, TLS: true, GossipKey: true, Flags: []string{"--insecure=true"}}
	testcluster.Run(t, o, func(t *testing.T, cluster *testcluster.Cluster) {
		c := newDriver(t, cluster)
		app, m1 := c.addAppUser(), c.host("m1")
		anonymous := "Authorization: " + client.Basic("nobody", "x")
		c.mustCtl("put app/k private")
		for change, caller := range [][2]string{{"auth enable --add-root", anonymous}, {"user delete app", app}} {
			c.cluster.Sleep(time.Minute) // until a snapshot is saved
			read := func(role paxos.RoleName, headers ...string) testcluster.Response {
				return m1.Do(role, "GET /kv/app/k?consistency=stale", "", headers...)
			}
			c.must(read(paxos.ClientRole, caller[1]).Want(http.StatusOK, "private"))
			c.mustCtl(caller[0])
			c.cluster.Sleep(time.Second)
			c.kill()
			c.start("m1")
			c.cluster.Sleep(5 * time.Second)
			for _, role := range []paxos.RoleName{paxos.LearnerRole, paxos.ClientRole} {
				if err := read(role, caller[1]).Want(http.StatusServiceUnavailable, "only operators"); err != nil {
					t.Errorf("change %d, %s: %v", change, role, err)
				}
				c.must(read(role).Want(http.StatusOK, "private"))
			}
			c.start()
			c.cluster.AwaitReady()
			c.must(read(paxos.ClientRole, caller[1]).Want(http.StatusUnauthorized, ""))
		}
	})
}

func TestNodeWithAnExpiredCertificateIsNotReady(t *testing.T) {
	o := testcluster.Options{Machines: 3, TLS: true}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		m1, dir := c.Host("m1"), t.TempDir()
		issue := func(life time.Duration) {
			names := c.Authority.Node(t, certs.OfMachine("m1")...).Leaf.URIs
			template := x509.Certificate{URIs: names, NotAfter: time.Now().Add(life)}
			c.Authority.Write(t, dir, c.Authority.Issue(t, template))
		}
		issue(20 * time.Second)
		m1.Stop()
		m1.Flags = []string{"--tls-cert=" + dir + "/cert.pem", "--tls-key=" + dir + "/key.pem", "--metrics-listen=" +
			m1.Address(9000)}
		m1.Start()
		probe := func(status int, text string) func() error {
			return func() error {
				response, err := c.HTTP.Get("http://" + m1.Address(9000) + "/readyz")
				if err != nil {
					return err
				}
				defer response.Body.Close()
				body, _ := io.ReadAll(response.Body)
				return testcluster.Response{Status: response.StatusCode, Body: string(body)}.Want(status, text)
			}
		}
		c.Await("readiness", probe(http.StatusOK, "ok"))
		c.Await("the certificate to expire", probe(http.StatusServiceUnavailable, "expired"))
		issue(time.Hour)
		c.Await("the renewal", probe(http.StatusOK, "ok"))
	})
}

func TestUserAddGivesExactlyItsPrefixes(t *testing.T) {
	runClosedCluster(t, 1, func(_ *testing.T, c *driver) {
		c.start()
		c.awaitCtl("explain", exit.OK, "callers need a user")
		app, m1 := c.addAppUser(), c.host("m1")
		c.mustCtl("role add other")
		c.mustCtl("role grant other read secrets/ --prefix")
		c.wantOutput("user add other --prefix o/ --no-password", exit.Conflict, "other rights")
		c.wantOutput("user add app --prefix more/ --no-password", exit.Conflict, "--replace")
		c.wantOutput("user add new --prefix= --no-password", exit.Usage, "--all")
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/more/k", "v", app).Want(http.StatusForbidden, ""))

		var login client.Login
		c.must(m1.Do(paxos.ClientRole, "POST /auth/login", "", app).Decode(&login))
		token := "Authorization: " + client.Bearer(login.Token)
		c.mustCtl("user add app --prefix more/ --replace --new-password-file " + c.passwordFile("secret"))
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/more/k", "v", token).Err())
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/app/k", "v", token).Want(http.StatusForbidden, ""))
		c.mustCtl("user add app --all --replace --new-password-file " + c.passwordFile("another"))
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/k", "v", app).Want(http.StatusUnauthorized, ""))
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/k", "v", "Authorization: "+client.Basic("app", "another")).Err())
	})
}

func TestUserAddTwiceAtOnceKeepsTheWinnersRights(t *testing.T) {
	runClosedCluster(t, 1, func(t *testing.T, c *driver) {
		c.start()
		c.awaitCtl("explain", exit.OK, "callers need a user")
		password, prefixes, codes := c.passwordFile("secret"), []string{"a/", "b/"}, make([]int, 2)
		var running sync.WaitGroup
		for i, prefix := range prefixes {
			add := c.cluster.PreparePaxosctl("user", "add", "app", "--prefix", prefix, "--new-password-file", password)
			running.Go(func() { codes[i] = add(t.Context()).Code })
		}
		running.Wait()
		winner := slices.Index(codes, exit.OK)
		if winner < 0 || codes[1-winner] != exit.Conflict {
			t.Fatalf("exit codes = %v, want one success and one conflict", codes)
		}
		app, m1 := "Authorization: "+client.Basic("app", "secret"), c.host("m1")
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/"+prefixes[winner]+"k", "v", app).Err())
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/"+prefixes[1-winner]+"k", "v", app).Want(http.StatusForbidden, ""))
	})
}

func TestOperatorIsServedByALearnerThatLacksRootsNewPassword(t *testing.T) {
	runClosedCluster(t, 3, func(t *testing.T, c *driver) {
		c.start()
		c.mustCtl("init")
		m1, m2 := c.host("m1"), c.host("m2")
		for _, from := range []*testcluster.Host{m2, c.host("m3")} {
			c.cluster.SetLink(from, m1, memnet.Link{Delay: 100 * time.Millisecond})
		}
		changed := m2.Paxosctl("user", "passwd", "root", "--new-password-file", c.passwordFile("secret"))
		if put := m1.Paxosctl("put", "k", "v"); changed.Code != exit.OK || put.Code != exit.OK {
			t.Errorf("%v\n%v", changed, put)
		}
	})
}

func TestSendWithCredentialsSurvivesTheEnablingOfUsers(t *testing.T) {
	runWithDriver(t, machinesWithoutTLS(3), func(t *testing.T, c *driver) {
		c.mustCtl("user add root --new-password-file " + c.passwordFile("secret"))
		c.mustCtl("user grant-role root root")
		program, err := client.New([]string{c.host("m1").URL(testcluster.Port(paxos.ClientRole))},
			client.WithUser("root", "secret"),
			client.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: c.cluster.Dial}}))
		c.must(err)
		defer program.Close()
		send := func() {
			for range 50 { // enough sends to open a stream
				_, err := program.Send(t.Context(), "v")
				c.must(err)
			}
		}
		send()
		c.must(c.host("m2").Do(paxos.ClientRole, "POST /auth/enable", "").Err())
		send()
	})
}

func TestWaitingLockOutlivesItsToken(t *testing.T) {
	runClosedCluster(t, 3, func(t *testing.T, c *driver) {
		c.start()
		c.mustCtl("init")
		program := c.cluster.Client(c.host("m1"))
		holder, err := program.Lock(t.Context(), "printer", client.TTL(time.Minute))
		c.must(err)
		c.must(os.WriteFile(c.cluster.GossipKeyFile, []byte(gossip.NewKey()), 0o600))
		c.cluster.Sleep(20 * time.Second)
		got := make(chan error, 1)
		go func() {
			next, err := program.Lock(t.Context(), "printer", client.TTL(time.Minute))
			if err == nil {
				err = next.Unlock(t.Context())
			}
			got <- err
		}()
		c.cluster.Sleep(time.Second)
		c.must(holder.Unlock(t.Context()))
		released := time.Now()
		if err := <-got; err != nil || time.Since(released) > time.Second {
			t.Errorf("the next holder waited %v: %v", time.Since(released), err)
		}
	})
}
