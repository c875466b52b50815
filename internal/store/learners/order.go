package learners

import (
	"hash/crc32"
	"slices"
	"strings"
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
	near      int  // how many of the first addresses are of this node's machine or host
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
	self := c.book.Addresses(c.Settings.ID)
	for _, id := range paxos.Union(list[first:], list[:first], now.Learners) {
		for _, address := range c.book.Addresses(id) {
			if k.ownFirst && id == list[first] || !k.ownFirst && slices.Contains(list, id) && sameHost(self, address) {
				k.addresses = slices.Insert(k.addresses, k.near, address)
				k.near++
			} else {
				k.addresses = append(k.addresses, address)
			}
		}
	}
	c.known.Store(k)
	return k
}

// sameHost reports whether address names the same host as one of list. It resolves no names.
func sameHost(list []string, address string) bool {
	host := address[:strings.LastIndexByte(address, ':')+1]
	return slices.ContainsFunc(list, func(a string) bool { return strings.HasPrefix(a, host) })
}

// probesNear reports whether this query should try the near learners again. Only one query in nearAgainAfter does.
func (c *Client) probesNear(k *addressList) bool {
	if k.near == 0 || int(c.queriesAt.Load()) < k.near {
		return false
	}
	now, turned := c.Clock(), c.turnedAt.Load()
	return now-turned >= int64(nearAgainAfter) && c.turnedAt.CompareAndSwap(turned, now)
}
