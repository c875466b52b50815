//go:build full

package cluster

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// mustPaxosctl runs commands of paxosctl that must succeed, and returns all that the last one printed.
func mustPaxosctl(t *testing.T, c *testcluster.Cluster, lines ...string) (printed string) {
	t.Helper()
	for _, line := range lines {
		got := c.Paxosctl(strings.Fields(line)...)
		if printed = got.Out + got.Err; got.Code != 0 {
			t.Fatalf("%s: %v", line, got)
		}
	}
	return printed
}

// Once users are enabled, DNS needs a --catalog-user with rights to the catalog of services. Enabling users without
// such a user must cause a warning. The test registers and resolves a service named web.
func TestAuthEnableDoesNotSilentlyBreakDNS(t *testing.T) {
	for _, flags := range [][]string{nil, {"--catalog-user=dns"}} {
		o := testcluster.Options{Machines: 1, TLS: true, Flags: flags}
		testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
			at := c.Hosts[0]
			enable := func(warns bool) {
				t.Helper()
				_, err := pb.NewAuthClient(at.Etcd()).AuthEnable(t.Context(), &pb.AuthEnableRequest{})
				if testutil.Must(t, err); warns { // etcd's response has no room for a warning
					at.AwaitLog("need a --catalog-user")
					c.Until("explain warns", func() bool {
						return strings.Contains(c.Paxosctl("explain").Out, "--catalog-user")
					})
				}
				mustPaxosctl(t, c, "auth disable")
				c.Await("DNS", func() error { return resolveWeb(at) })
				if got := mustPaxosctl(t, c, "auth enable"); strings.Contains(got, "--catalog-user") != warns {
					t.Errorf("paxosctl with %v: %q", flags, got)
				}
			}
			registerWeb(t, at)
			mustPaxosctl(t, c, "user add root --no-password", "user grant-role root root", "user add dns --no-password",
				"role add dns", "user grant-role dns dns")
			if enable(true); flags != nil {
				mustPaxosctl(t, c, "auth disable", "role grant dns readwrite _catalog/ --prefix")
				c.Await("DNS", func() error { return resolveWeb(at) })
				enable(false)
				testutil.Must(t, resolveWeb(at))
			}
		})
	}
}

func TestRestoreOfAllKeysIncludesTheCatalog(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *testcluster.Cluster) {
		at, file := c.Hosts[0], filepath.Join(t.TempDir(), "backup")
		const register, deregister = "PUT /v1/agent/service/register", "PUT /v1/agent/service/deregister/"
		registerWeb(t, at)
		testutil.Must(t, at.Consul(register, `{"Name":"old","ID":"reused"}`).Err(),
			at.Consul(register, `{"Name":"db","Check":{"TTL":"1h","Status":"passing"}}`).Err())
		mustPaxosctl(t, c, "user add alice --no-password", "backup "+file)
		for line, warns := range map[string]bool{"export": true, "export --prefix=a": false} {
			if got := mustPaxosctl(t, c, line); strings.Contains(got, "catalog of services") != warns {
				t.Errorf("%s: %q", line, got)
			}
		}
		testutil.Must(t, at.Consul(deregister+"web", "").Err(), at.Consul(deregister+"db", "").Err(),
			at.Consul(register, `{"Name":"new","ID":"reused"}`).Err())

		got := mustPaxosctl(t, c, "restore --prefix= --all "+file)
		for _, want := range []string{"2 registrations", "registered now", "sessions", "1 user"} {
			if !strings.Contains(got, want) {
				t.Errorf("restore does not say %q: %s", want, got)
			}
		}
		c.Await("DNS", func() error { return resolveWeb(at) })
		testutil.Must(t, at.Consul("GET /v1/health/checks/db", "").Want(http.StatusOK, "critical"),
			at.Consul("PUT /v1/agent/check/pass/service:db", "").Err(),
			at.Consul("GET /v1/catalog/service/new", "").Want(http.StatusOK, "reused"),
			at.Consul("GET /v1/catalog/service/old", "").Want(http.StatusOK, "[]"),
			at.Consul(deregister+"web", "").Err())
	})
}
