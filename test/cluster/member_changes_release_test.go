//go:build release

package cluster

import "testing"

func TestOneDiskAfterTheOtherIsLostAndHeals(t *testing.T) {
	drive(t, nodesWith("--heal-after=1s"), func(t *testing.T, c *driver) {
		l := c.StartCheckedLoad()
		for _, disk := range c.Configuration().Disks {
			c.lose(disk.Acceptor)
			c.awaitHealed(disk.Acceptor, disk.Store)
			l.Progress()
		}
		l.End("all three disks lost in turn")
		c.AwaitEqualStates()

		before := c.Keys()
		c.kill()
		c.start()
		c.CheckKeys(before)
	})
}
