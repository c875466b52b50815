//go:build full

package scripts

import (
	"slices"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

// Keys must arrive byte for byte, even if they have a special meaning in a shell or in a URL's path. hostileValues has
// such texts.
func TestHostileKeys(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	store, err := client.New([]string{c.NodesWithRole(paxos.ClientRole)[0].Address})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s := script{name: "paxos-client.sh", env: clusterEnv(c)}
	for i, name := range append(slices.Clone(hostileValues), ".", "..", "a/../b", "a//b/", "a%2Fb", "?prefix",
		"a+b", "k#x") {
		if name == "" || len(name) > 1000 {
			continue
		}
		value := hostileValues[i%len(hostileValues)]
		s.run(t, "put", "--", name, value).want(t, 0, "Applied at slot ")
		if got, err := store.Get(t.Context(), name); err != nil || got.Text() != value {
			t.Errorf("%q: %.60q, %v", name, got.Text(), err)
		}
	}
	s.run(t, "--consistency", "session", "list").want(t, 0, "a/../b", `\x1b[31mred`)
	s.run(t, "get", "--", "..").want(t, 0)
	s.run(t, "delete", "--", "..").want(t, 0)
	s.run(t, "get", "--", "..").want(t, 3)
}
