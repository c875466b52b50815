package assembly

import (
	"fmt"
	"time"

	"paxos/audit"
	"paxos/internal/base/random"
)

// beginTrace begins the trace of this process, if a test of real processes
// asks for it by audit.TraceVariable. Like failpoints it is no setting: nobody
// who runs a cluster wants a second log as large as the first.
func (r *running) beginTrace() error {
	dir := r.TraceDir
	if dir == "" {
		return nil
	}
	w, err := audit.Create(dir,
		audit.Start{Node: r.settings.ID, Process: random.ID(), Seeds: r.settings.Seeds(), Started: time.Now()})
	if err != nil {
		return fmt.Errorf("%s: %w", audit.TraceVariable, err)
	}
	r.trace = w
	r.Log.Warnf("tracing this process to %s, for a test", dir)
	return nil
}
