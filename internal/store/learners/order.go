package learners

import (
	"hash/crc32"
	"net"
	"slices"
	"time"

	"paxos/paxos"
)

// nearAgainAfter is how long queries go to another host first, after the learners on this host have failed. It is long
// because each attempt at a silent learner costs half of a query's time.
const nearAgainAfter = time.Minute

// addressList caches the learners' addresses until the book or the configuration changes.
type addressList struct {
	addresses []string
	ownFirst  bool // the first is the learner of this machine
	near      int  // how many of the first addresses are on this node's host
	changed   <-chan struct{}
	of        *paxos.Configuration
}

// addresses returns the addresses of all learners, in the order in which this node asks them: first the one of its
// own machine, or else those on its host, which save a round trip. Do not change the list.
func (c *Client) addresses() []string { return c.addressList().addresses }

func (c *Client) addressList() *addressList {
	changed := c.book.Changed() // before the addresses: a later change is seen next time
	of := c.Loop.Configuration()
	if k := c.known.Load(); k != nil && k.changed == changed && k.of == of {
		return k
	}
	k, now := &addressList{changed: changed, of: of}, c.Configuration()
	list := now.Learners
	if !now.Complete() {
		list = now.Before.Learners // newcomers may still be fetching the state
	}
	first := slices.Index(list, c.Settings.ID.Neighbour(paxos.LearnerRole))
	if k.ownFirst = first >= 0; !k.ownFirst {
		first = int(crc32.ChecksumIEEE([]byte(c.Settings.ID))) % len(list)
	}
	host := hostOf(c.book.Addresses(c.Settings.ID))
	for _, id := range paxos.Union(list[first:], list[:first], now.Learners) {
		addresses := c.book.Addresses(id)
		if !k.ownFirst && slices.Contains(list, id) && host != "" && hostOf(addresses) == host {
			k.addresses = slices.Insert(k.addresses, k.near, addresses...)
			k.near += len(addresses)
		} else {
			k.addresses = append(k.addresses, addresses...)
		}
	}
	c.known.Store(k)
	return k
}

// hostOf returns the host of a node's first address, or "" if it has none.
func hostOf(addresses []string) string {
	if len(addresses) == 0 {
		return ""
	}
	host, _, _ := net.SplitHostPort(addresses[0])
	return host
}

// queryOrder returns the learners' addresses, and the index of the one that a query asks first.
func (c *Client) queryOrder() (addresses []string, first int) {
	k, first := c.addressList(), int(c.queriesAt.Load())
	if k.near > 0 && first >= k.near && c.Clock()-c.turnedAt.Load() >= int64(nearAgainAfter) {
		first = 0
		c.turnTo(first)
	}
	return k.addresses, first
}
