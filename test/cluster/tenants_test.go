//go:build full

package cluster

import (
	"testing"

	"paxos/internal/base/exit"
)

func TestUserAddRefusesThePrefixOfARemovedTenant(t *testing.T) {
	runClosedCluster(t, 1, func(_ *testing.T, c *driver) {
		c.start()
		c.awaitCtl("explain", exit.OK, "callers need a user")
		add := func(line string) string { return "user add --no-password " + line }
		for _, line := range []string{add("old --prefix team/"), "put team/db secret", "put team/db newer",
			add("colleague --prefix team/"), // a prefix with keys is shared
			"del team/ --prefix",
			add("old --prefix team/ --replace"), // reveals nothing new
			add("admin --all"), "user delete old"} {
			c.mustCtl(line)
		}
		for _, line := range []string{"new --prefix free/ --prefix team/", "new --prefix te --quota 1MiB",
			"old --prefix team/ --replace"} {
			c.wantOutput(add(line), exit.Conflict, "history", "another prefix", "compact --keep 1", "--with-history")
		}
		for _, line := range []string{"user get new", "role get new", "quota remove te"} {
			c.wantOutput(line, exit.NotFound)
		}
		c.mustCtl(add("heir --prefix team/ --with-history"))

		c.mustCtl("compact --keep 1")
		c.mustCtl(add("new --prefix team/"))
		c.wantOutput("get team/db --revision 3", exit.NotFound, "compacted")
	})
}
