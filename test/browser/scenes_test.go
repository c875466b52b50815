//go:build release

package browser

import (
	"sync"
	"testing"
)

func TestPageShowsTheRealStateUnderFaults(t *testing.T) { t.Parallel(); runJSTest(t, "faults.test.js") }

// A scene is a guided demonstration that the web page plays on the live cluster.
func TestPagePlaysEveryScene(t *testing.T) { runOnNodesAndMachines(t, "scenes.test.js") }

func TestPageEditsKeysThroughOutages(t *testing.T) { runOnNodesAndMachines(t, "editing.test.js") }

func TestPageExplainsCollisionsHoldsAndRefusals(t *testing.T) {
	runOnNodesAndMachines(t, "notices.test.js")
}

func TestPageLogsInAtAClosedCluster(t *testing.T) { runOnNodesAndMachines(t, "closed.test.js") }

func TestPageFollowsTheEndOfALogin(t *testing.T) { t.Parallel(); runJSTest(t, "login.test.js") }

// runOnNodesAndMachines runs a test file against a cluster of separate nodes and against a cluster of machines. It runs
// both at once, whatever -parallel says, because each spends much of its time waiting.
func runOnNodesAndMachines(t *testing.T, file string) {
	t.Parallel()
	var wg sync.WaitGroup
	wg.Go(func() { t.Run("nodes", func(t *testing.T) { runJSTest(t, file) }) })
	wg.Go(func() { t.Run("machines", func(t *testing.T) { runJSTest(t, file, "ON_MACHINES=1") }) })
	wg.Wait()
}
