// Package netns builds small networks of Linux network namespaces for tests. Such a network is a World: one namespace
// for each host, and one more with a bridge that joins them. A test can cut each direction between two hosts
// separately. The machine's own network is never changed: even World.Dial connects from inside the bridge's namespace.
//
// The package can drop packets and limit bandwidth, but adds no delay and no duplicates, and it knows nothing of Paxos.
// It needs Linux, root, iproute2 and iptables; elsewhere New returns an error. test/chaos uses it to cut links at
// random. Packages sim and memnet are networks in memory.
//
// A cut drops packets at the receiver, so an open connection gets no error. Over TCP, a cut of one direction soon
// silences the other too: data still arrives but is never acknowledged, so the sender stops after some segments, and no
// new connection can be made. Datagrams keep flowing in the direction that is not cut.
package netns

import (
	"errors"
	"fmt"
	"strings"
)

// ErrInUse means that a running process has a world with this prefix.
var ErrInUse = errors.New("a living process has a world of this prefix")

// Link is one direction between two hosts.
type Link struct {
	From, To string
}

const maxHosts = 250

// checkNames returns an error if the names of a world are invalid.
func checkNames(prefix string, hosts []string) error {
	if err := checkName("prefix", prefix); err != nil {
		return err
	}
	if len(hosts) == 0 || len(hosts) > maxHosts {
		return fmt.Errorf("%d hosts: 1 to %d fit into a world", len(hosts), maxHosts)
	}
	seen := map[string]bool{bridgeName: true}
	for _, h := range hosts {
		if err := checkName("host", h); err != nil {
			return err
		}
		if seen[h] {
			return fmt.Errorf("host %q: the name is taken", h)
		}
		seen[h] = true
	}
	return nil
}

// bridgeName is the host whose namespace has the bridge.
const bridgeName = "bridge"

func checkName(what, name string) error {
	ok := name != "" && len(name) <= 63 && strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-") == "" && name[0] != '-'
	if !ok {
		return fmt.Errorf("%s %q: 1 to 63 letters, digits and hyphens are allowed, and no hyphen first", what, name)
	}
	return nil
}
