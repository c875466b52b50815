//go:build release

package cluster

import (
	"fmt"
	"net/http"
	"path"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
)

// Every copy of one value is damaged, and a put that returns the previous value needs it. The learners then cannot go
// on, and a recovery from a backup must help.
func TestLearnersThatWaitForALostValueCanBeRecovered(t *testing.T) {
	withPacks(t, 10, func(t *testing.T, c *driver) {
		backup := filepath.Join(t.TempDir(), "backup")
		c.mustCtl("backup " + backup)
		for _, h := range c.cluster.Hosts {
			c.damageValue(h, 0)
		}
		if w, err := c.overwriteWithPrev(); err == nil {
			t.Fatalf("the command was applied without its value: %+v", w)
		}
		c.awaitCtl("explain", exit.Unavailable, "paxosctl recover")
		c.runRecovery(backup)
		c.wantNumbered(1, 50)
		c.must(c.host("m1").Get(numberedKey(0)).Want(http.StatusOK, "new"))
	})
}

// Each value begins with a marker such as <0012>. Damage flips its first bit, which turns < into =.
func TestOnePercentOfDamagedValuesIsRepairedByOneScan(t *testing.T) {
	const values = 600
	damagedMarker := regexp.MustCompile(`=\d{4}>v`)
	withPacks(t, values, func(t *testing.T, c *driver) {
		for m, h := range c.cluster.Hosts {
			for i := range values / 100 {
				c.damageValue(h, 100*i+10*m)
			}
		}
		c.wantNumbered(0, values)
		for m, h := range c.cluster.Hosts { // the first read of a damaged value starts a scan of all packs
			c.must(h.Do(paxos.LearnerRole, "GET /kv/"+numberedKey(10*m), "").Err())
		}
		c.cluster.Within(5*time.Minute, "clean packs", func() error {
			c.cluster.Sleep(5 * time.Second)
			for _, h := range c.cluster.Hosts {
				for _, name := range h.Disk.Files() {
					if content, _ := h.Disk.Content(name); path.Ext(name) == ".pack" && damagedMarker.Match(content) {
						return fmt.Errorf("%s still has the damaged %s", h, name)
					}
				}
			}
			return nil
		})
		c.wantNumbered(0, values)
	})
}
