package tuning

import (
	"os"
	"time"
)

const tickInterval = time.Second

// Start adapts this process to its load until the process exits. names is the value of --tuning.
func Start(names []string) {
	watcher := memoryLimitWatcher{limitsHeap: tunesCollector(names)}
	ticks := append(tuners(names), watcher.tick)
	go func() {
		<-time.After(UntilNext(tickInterval))
		for range time.Tick(tickInterval) {
			for _, tick := range ticks {
				tick()
			}
		}
	}()
}

// tuners returns the tick function of each named tuner. It skips a tuner if the operator has configured that part of
// the runtime.
func tuners(names []string) (ticks []func()) {
	if tunesCollector(names) {
		limitHeap()
		ticks = append(ticks, new(heapTuner).tick)
	}
	if Has(names, Processors) && os.Getenv("GOMAXPROCS") == "" {
		ticks = append(ticks, newProcessorTuner().tick)
	}
	return ticks
}

func tunesCollector(names []string) bool { return Has(names, Collector) && os.Getenv("GOGC") == "" }
