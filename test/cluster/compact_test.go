//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"testing"

	"paxos/internal/base/exit"
	"paxos/paxos"
)

func TestCompactKeepCountsOnlyRevisionsThatExist(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		var revisions []paxos.Number
		for _, above := range []int{1_000_000, 5_000_000} {
			for range 3 {
				c.mustCtl("put k v")
				revisions = append(revisions, c.revision())
			}
			raise := fmt.Sprintf(`{"above":"%d","prefixes_base64":["eg=="]}`, above)
			c.must(c.host("m1").Do(paxos.ClientRole, "POST /revision", raise).Want(http.StatusOK, ""))
			revisions = append(revisions, c.revision())
		}
		c.wantOutput("compact --keep 1000", exit.OK, "nothing to compact")
		for i, oldest := range revisions {
			c.mustCtl(fmt.Sprint("compact --keep ", len(revisions)-i))
			c.wantOutput(fmt.Sprint("get k --revision ", oldest), exit.OK)
			c.wantOutput(fmt.Sprint("get k --revision ", oldest-1), exit.NotFound, "compacted")
		}
		c.wantOutput("compact --keep 1000", exit.OK, "nothing to compact")
		c.wantOutput("compact --keep 1", exit.OK, "nothing to compact")
		c.wantOutput(fmt.Sprint("compact ", revisions[0]), exit.NotFound, "compacted already")
	})
}
