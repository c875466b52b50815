//go:build full

package cluster

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testcluster"
)

// These tests cover the commands that end a credential. The table of rules checks that it then ends on every way in.

// runWithAppUser runs a test at a closed cluster with the user app, whose password is "secret".
func runWithAppUser(t *testing.T, machines int, test func(c *driver)) {
	runClosedCluster(t, machines, func(_ *testing.T, c *driver) {
		c.start()
		c.mustCtl("init")
		c.addAppUser()
		test(c)
	})
}

// wantPut puts a key of the user app at every client service, and checks the status.
func (c *driver) wantPut(status int, authorization string) {
	c.t.Helper()
	for _, h := range c.cluster.With(paxos.ClientRole) {
		c.must(h.Do(paxos.ClientRole, "PUT /kv/app/k", "v", "Authorization: "+authorization).Want(status, ""))
	}
}

func TestLogoutSaysWhetherTheTokenIsStillValid(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	runWithAppUser(t, 0, func(c *driver) {
		c.mustCtl("login app --password-file " + c.passwordFile("secret"))
		saved, err := cli.ReadTokens()
		c.must(err)
		var token string
		for _, login := range saved {
			token = client.Bearer(login.Token)
		}
		c.wantPut(http.StatusOK, token)
		c.wantPut(http.StatusOK, client.Basic("app", "secret"))

		c.kill("acceptor1", "acceptor2")
		c.wantOutput("logout --timeout 3s", exit.Unknown, "may still be valid until", "repeat paxosctl logout")
		c.start("acceptor1", "acceptor2")
		c.awaitCtl("auth status", exit.OK, "root")                         // paxosctl no longer uses the token
		c.mustCtl("login app --password-file " + c.passwordFile("secret")) // must not discard the first token
		c.mustCtl("logout")
		c.wantPut(http.StatusUnauthorized, token)
		c.wantPut(http.StatusOK, client.Basic("app", "secret"))
		if file, _ := cli.TokenFile(); !os.IsNotExist(os.Remove(file)) {
			c.t.Error("the file of tokens is still there")
		}
	})
}

func TestLogoutOfASharedTokenEndsAllTokensOfItsUser(t *testing.T) {
	runWithAppUser(t, 3, func(c *driver) {
		var shared, own client.Login
		c.must(c.host("m1").Request(testcluster.EtcdPort, "POST /v3/auth/authenticate", `{"name":"app","password":"secret"}`).
			Decode(&shared))
		password := "Authorization: " + client.Basic("app", "secret")
		c.must(c.host("m1").Do(paxos.ClientRole, "POST /auth/login", "", password).Decode(&own))
		c.must(c.host("m2").Do(paxos.ClientRole, "POST /auth/logout", "", password).
			Want(http.StatusBadRequest, "token"))
		c.must(c.host("m2").Do(paxos.ClientRole, "POST /auth/logout", "", "Authorization: "+shared.Token).
			Want(http.StatusOK, `"all":true`))
		c.wantPut(http.StatusUnauthorized, client.Bearer(shared.Token))
		c.wantPut(http.StatusUnauthorized, client.Bearer(own.Token))
	})
}

func TestPasswordChangesWithoutAnOutage(t *testing.T) {
	runWithAppUser(t, 3, func(c *driver) {
		old, next := client.Basic("app", "secret"), client.Basic("app", "next")
		passwd := "user passwd app --new-password-file " + c.passwordFile("next")
		asApp := " --user app --password-file " + c.passwordFile("secret")
		c.wantPut(http.StatusOK, old)

		var login client.Login
		c.must(c.host("m1").Do(paxos.ClientRole, "POST /auth/login", "", "Authorization: "+old).Decode(&login))
		c.must(c.host("m1").Do(paxos.ClientRole, "PUT /auth/users/app/password", `{"password":"stolen"}`,
			"Authorization: "+client.Bearer(login.Token)).Want(http.StatusForbidden, "give the current one"))

		c.wantOutput(passwd+" --keep-old 0s", exit.Usage, "from 1s to 720h")
		c.mustCtl(passwd + " --keep-old 20s" + asApp)
		c.wantOutput(passwd+" --keep-old 20s", exit.Conflict, "two passwords")
		c.wantOutput(passwd+asApp, exit.Denied, "old password")
		for _, accepted := range []string{old, next, client.Bearer(login.Token)} {
			c.wantPut(http.StatusOK, accepted)
		}
		c.cluster.Sleep(21 * time.Second)
		c.wantPut(http.StatusOK, next)
		c.wantPut(http.StatusUnauthorized, old)
		c.wantPut(http.StatusUnauthorized, client.Bearer(login.Token))
	})
}

func TestRevokeTakesOnlyTheCertificateOfAUser(t *testing.T) {
	runWithAppUser(t, 3, func(c *driver) {
		a, dir := c.cluster.Authority, c.t.TempDir()
		flags := authority.Flags(dir)
		revoke := "certs revoke " + flags[slices.Index(flags, "--tls-cert")+1]
		a.Write(c.t, dir, a.Operator(c.t, "ann"))
		c.wantOutput(revoke, exit.Usage, "replace the authority")
		a.Write(c.t, dir, a.User(c.t, "nobody"))
		c.wantOutput(revoke, exit.OK, "is revoked", "has no user nobody")
		other := authority.New(c.t)
		other.Write(c.t, dir, other.User(c.t, "app"))
		c.wantOutput(revoke, exit.OK, "no authority in")
		c.wantOutput("certs revoke "+filepath.Join(dir, "missing.crt"), exit.Usage, "missing.crt")
	})
}
