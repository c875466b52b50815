//go:build release

package browser

import (
	"sync"
	"testing"
)

func TestPageTellsTheTruthUnderFaults(t *testing.T) { t.Parallel(); run(t, "faults.test.js") }

func TestPagePlaysEveryScene(t *testing.T) { inBothShapes(t, "scenes.test.js") }

func TestPageEditsKeysThroughOutages(t *testing.T) { inBothShapes(t, "editing.test.js") }

// inBothShapes runs the shapes at once, whatever -parallel says, because each spends much of its time waiting.
func inBothShapes(t *testing.T, file string) {
	t.Parallel()
	var shapes sync.WaitGroup
	shapes.Go(func() { t.Run("nodes", func(t *testing.T) { run(t, file) }) })
	shapes.Go(func() { t.Run("machines", func(t *testing.T) { run(t, file, "ON_MACHINES=1") }) })
	shapes.Wait()
}
