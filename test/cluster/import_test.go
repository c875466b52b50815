//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/test/support/testcluster"
)

// keysFile writes a file of JSON Lines with n keys below a prefix.
func (c *driver) keysFile(prefix string, n int, value string) string {
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, `{"key":"%s%04d","value":%q}`+"\n", prefix, i, value)
	}
	return c.tempFile(lines.String())
}

// initWithImporter starts a closed cluster, in which Store may do everything. It adds the user app, whose role app has
// no rights yet, and returns the flags that log in as that user.
func (c *driver) initWithImporter() (asApp string) {
	c.start()
	c.mustCtl("init")
	c.awaitCtl("quota set unused/ 1MB", exit.OK, "") // until the cluster has its version
	password := c.passwordFile("secret")
	for _, line := range []string{"user add admin --all --new-password-file " + password, "role add app",
		"user add app --new-password-file " + password, "user grant-role app app"} {
		c.mustCtl(line)
	}
	c.Authorization = client.Basic("admin", "secret")
	return " --user app --password-file " + password
}

func (c *driver) wantCount(prefix string, want int) {
	c.t.Helper()
	if got, err := c.Store().Count(c.t.Context(), client.Prefix(prefix)); err != nil || int(got.Count) != want {
		c.t.Errorf("%s has %d keys, want %d: %v", prefix, got.Count, want, err)
	}
}

// wantRefusal checks that a dry run and a real run both refuse a command, and write nothing.
func (c *driver) wantRefusal(line string, code int, texts ...string) {
	c.t.Helper()
	before := c.revision()
	c.wantOutput(line+" --dry-run", code, texts...)
	if c.wantOutput(line, code, texts...); c.revision() != before {
		c.t.Errorf("%s has written something", line)
	}
}

func TestImportAsksBeforeItReplacesAKey(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		for _, key := range []string{"c/newer", "c/leased", "c/locked", "c/gone", "c/equal"} {
			c.mustCtl("put " + key + " old")
		}
		line, m1 := "import "+c.tempFile(c.cluster.Paxosctl("export").Out), c.host("m1")
		c.mustCtl("put c/newer new")
		c.mustCtl("put c/leased old --ttl 1h")
		c.mustCtl("del c/gone")
		var session struct{ ID string }
		c.must(m1.Consul("PUT /v1/session/create", "{}").Decode(&session))
		c.must(m1.Consul("PUT /v1/kv/c/locked?acquire="+session.ID, "held").Want(http.StatusOK, "true"))
		equal := c.getKey("c/equal")
		c.wantRefusal(line, exit.Conflict, "3 keys differ", "c/newer", "c/leased", "c/locked", "--overwrite")

		c.mustCtl(line + " --missing")
		c.wantValues("c/gone", "old", "c/newer", "new", "c/locked", "held")
		c.mustCtl(line + " --overwrite")
		c.wantValues("c/newer", "old", "c/locked", "old")
		c.must(m1.Consul("GET /v1/kv/c/locked", "").Want(http.StatusOK, session.ID))
		if c.getKey("c/leased").Lease != nil || c.getKey("c/equal").Mod != equal.Mod {
			t.Errorf("the keys are %+v and %+v", c.getKey("c/leased"), c.getKey("c/equal"))
		}
	})
}

func TestImportPlanMeetsRightsAndQuotas(t *testing.T) {
	runClosedCluster(t, 1, func(_ *testing.T, c *driver) {
		asApp := c.initWithImporter()
		for _, line := range []string{"quota set team/ 1MB --keys 300", "put team/other v",
			"role grant app read team/a/ --prefix", "role grant app write team/b/ --prefix"} {
			c.mustCtl(line)
		}
		readable := "import " + c.keysFile("team/a/", 300, "v") + asApp
		c.wantRefusal(readable, exit.Denied, "team/a/0000", "may not write")
		c.mustCtl("role grant app readwrite team/a/ --prefix")
		c.wantRefusal(readable, exit.Unavailable, "allows 300 keys", "raise the quota")

		// Without the right to read, the plan cannot know how many of the keys are new. The refusal is still certain.
		writable := "import " + c.keysFile("team/b/", 300, "v") + asApp
		c.wantRefusal(writable, exit.Denied, "may not read", "--overwrite")
		c.wantOutput(writable+" --overwrite --dry-run", exit.OK, "not checked")
		c.wantOutput(writable+" --overwrite", exit.Failure, "of 300 keys are written", "allows 300 keys")

		c.mustCtl("del --prefix team/b/")
		c.mustCtl("quota set team/ 1MB --keys 301")
		c.mustCtl(writable + " --overwrite")
		c.wantCount("team/b/", 300)
	})
}

func TestImportPlanMeetsTheStoresRoom(t *testing.T) {
	t.Parallel()
	options := machinesWithoutTLS(1, "--state-limit-bytes=2097152", "--values=memory")
	testcluster.Run(t, options, func(t *testing.T, cluster *testcluster.Cluster) {
		c, value := newDriver(t, cluster), strings.Repeat("v", 10_000)
		c.wantRefusal("import "+c.keysFile("k/", 210, value), exit.Unavailable, "lacks room")
		c.mustCtl("import " + c.keysFile("k/", 190, value))
		c.mustCtl("put after v")
	})
}

// The keys of a file may lie far apart, and may be as long as the cluster allows.
func TestImportComparesScatteredKeys(t *testing.T) {
	runWithoutTLS(t, func(_ *testing.T, c *driver) {
		c.mustCtl("import " + c.keysFile("k/", 1000, "v"))
		longest := strings.Repeat("z", 4096)
		file := "key,value\nk/0007,v\nk/0500,other\nk/0500a,v\nk/0999,v\n" + longest + ",v\n"
		c.wantOutput("import -o json --missing "+c.tempFile(file), exit.OK, `"missing": 2`, `"different": 1`,
			`"equal": 2`, `"created_since": 0`)
		c.wantValues("k/0500", "v", "k/0500a", "v", longest, "v")
		c.wantRefusal("import "+c.tempFile("key,value\na,v\n"+longest+"z,v\n"), exit.Usage, "--max-key-bytes")
		// Here the key that is too long is the first one of a later page.
		file = "key,value\nk/0000,v\nk/0700" + longest + ",v\nk/0999,v\n"
		c.wantRefusal("import "+c.tempFile(file), exit.Usage, "k/0700z")
		withFlags := fmt.Sprintf(`[{"key":"a%[1]s","flags":0,"value":""},{"key":"b%[1]s","flags":1,"value":""}]`, longest[1:])
		c.wantRefusal("import "+c.tempFile(withFlags), exit.Usage, "key bzz")
	})
}

func TestImportsOfOneFileAtOnceBothSucceed(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		file := c.keysFile("k/", 300, "v")
		var running sync.WaitGroup
		for range 2 {
			run := c.cluster.PreparePaxosctl("import", file)
			running.Go(func() {
				if got := run(t.Context()); got.Code != exit.OK {
					t.Error(got)
				}
			})
		}
		running.Wait()
		c.wantCount("k/", 300)
	})
}
