//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// withSavedValues runs a test on three machines that have numbered values in packs, and in a backup.
func withSavedValues(t *testing.T, secure bool, test func(t *testing.T, c *driver, backup string)) {
	o := testcluster.Options{Machines: 3, TLS: secure,
		Flags: []string{"--values=disk", "--snapshot-bytes=16384", "--segment-bytes=65536"}}
	runWithDriver(t, o, func(t *testing.T, c *driver) {
		c.cluster.Sleep(5 * time.Second) // until the values have moved to disk
		c.putNumbered(0, 50)
		c.cluster.Sleep(2 * time.Second)
		backup := filepath.Join(t.TempDir(), "backup")
		c.mustCtl("backup " + backup)
		test(t, c, backup)
	})
}

// loseValues damages the first two numbered values at all machines.
func (c *driver) loseValues() {
	for _, h := range c.cluster.Hosts {
		c.damageValue(h, 0)
		c.damageValue(h, 1)
	}
}

// withLostValues is withSavedValues after loseValues.
func withLostValues(t *testing.T, secure bool, test func(t *testing.T, c *driver, backup string)) {
	withSavedValues(t, secure, func(t *testing.T, c *driver, backup string) {
		c.loseValues()
		test(t, c, backup)
	})
}

// blockLearners sends a request whose command needs a lost value, so that the learners cannot apply it and wait.
func (c *driver) blockLearners(line, body string) {
	c.t.Helper()
	if r := c.host("m1").Do(paxos.ClientRole, line, body); r.Err() == nil {
		c.t.Fatalf("%s: %.300v", line, r)
	}
	c.cluster.Sleep(10 * time.Second)
}

// A value is lost at all learners, and a command needs it, so the learners wait. paxosctl restore must supply the value
// from a backup.
func TestLostValueIsHandedToLearnersThatWait(t *testing.T) {
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint("tls=", secure), func(t *testing.T) {
			withLostValues(t, secure, func(t *testing.T, c *driver, backup string) {
				key := numberedKey(0)
				c.blockLearners("PUT /kv/"+key+"?prev", "new")
				advice := "restore --exact --prefix " + key
				if _, out := c.ctl("explain"); !strings.Contains(out, advice) {
					t.Errorf("explain says:\n%s", out)
				}
				// With users, an error must not show a key that its reader may not know.
				if _, out := c.ctl("get other --timeout 5s"); strings.Contains(out, key) == secure ||
					!strings.Contains(out, "restore --exact") {
					t.Errorf("get says:\n%s", out)
				}
				c.mustCtl(advice + " " + backup)
				c.putNumbered(50, 51)
				c.must(c.host("m1").Get(key).Want(http.StatusOK, "new")) // the restore must not undo the put
				c.AwaitEqualStates()
			})
		})
	}
}

func TestLostValuesOfOneSlotAreHandedOverInTurn(t *testing.T) {
	withLostValues(t, false, func(t *testing.T, c *driver, backup string) {
		c.blockLearners("POST /txn", `{"then":[{"put":{"key":"a","value":"1"}},{"range":{"key":"key","prefix":true}}]}`)
		m2 := c.host("m2")
		c.must(m2.Do(paxos.LearnerRole, "PUT /repair", numberedValue(2)).Want(http.StatusNotFound, "hash"))
		code, out := c.ctl("restore --exact --prefix " + numberedKey(0) + " " + backup)
		if code != exit.Unavailable || !strings.Contains(out, "--prefix "+numberedKey(1)) {
			t.Fatalf("exit code %d:\n%s", code, out)
		}
		c.mustCtl("restore --exact --prefix " + numberedKey(1) + " " + backup)
		c.wantNumbered(0, 50)
		c.cluster.Sleep(time.Minute) // for the save of the repaired values
		c.restartWith()
		c.wantNumbered(0, 50)
	})
}

func TestLostValueDoesNotUndoTheDeleteThatWaitedForIt(t *testing.T) {
	withLostValues(t, false, func(_ *testing.T, c *driver, backup string) {
		key := numberedKey(0)
		c.blockLearners("DELETE /kv/"+key+"?prev", "")
		c.wantOutput("restore --exact --prefix "+key+" "+backup, exit.OK, "1 key left out", "have waited")
		c.must(c.host("m1").Get(key).Want(http.StatusNotFound, ""))
	})
}

func TestLostValueIsHandedOverFromADirectory(t *testing.T) {
	withLostValues(t, false, func(_ *testing.T, c *driver, backup string) {
		key := numberedKey(0)
		c.blockLearners("DELETE /kv/"+key+"?prev", "")
		// The journal has the delete, so the newest state of these sources lacks the key.
		c.mustCtl("restore --exact --prefix " + key + " " + backup + " " + c.exportDataDir(c.host("m1")))
		c.wantNumbered(2, 50)
		c.must(c.host("m1").Get(key).Want(http.StatusNotFound, ""))
	})
}
