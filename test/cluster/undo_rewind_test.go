//go:build full

package cluster

import (
	"fmt"
	"path/filepath"
	"testing"

	"paxos/internal/base/exit"
	"paxos/paxos"
)

// After a recovery, only the backup has the revisions from before a wrong delete.
func TestUndoTakesAnOldRevisionFromABackupAfterARecovery(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		for _, key := range []string{"u/1/mail", "u/1/name", "u/2/mail", "u/2/name"} {
			c.mustCtl("put " + key + " old")
		}
		before := c.revision()
		c.mustCtl(fmt.Sprint("compact ", before))
		c.mustCtl("del --prefix u/")
		c.loseDisks(c.IDs(paxos.AcceptorRole)...)
		backup := filepath.Join(t.TempDir(), "survivor.backup")
		c.awaitCtl("backup --stale "+backup, exit.OK, "")
		c.runRecovery("")
		c.awaitCtl("put u/1/name newer", exit.OK, "")

		at := func(revision paxos.Number) string { return fmt.Sprint(backup, " --revision ", revision) }
		has := fmt.Sprintf("has those from %d to %d", before, before+1)
		c.wantOutput("restore --prefix u/ "+at(before-1), exit.NotFound, has)
		c.wantOutput("restore --prefix u/ "+at(before+2), exit.NotFound, has)
		c.wantOutput("restore "+at(before), exit.Usage, "NAME.backup --prefix")
		c.wantUndo("--match u/*/mail "+at(before), exit.OK, undoReport{Missing: 2, Written: 2})
		c.wantOutput("restore --prefix u/ "+at(before), exit.Conflict, "u/1/name", "--missing")
		c.wantUndo("--prefix u/ --missing "+at(before), exit.OK,
			undoReport{Missing: 1, Different: 1, Equal: 2, Written: 1})
		c.wantValues("u/1/mail", "old", "u/1/name", "newer", "u/2/mail", "old", "u/2/name", "old")
	})
}
