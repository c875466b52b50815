package tuning

import (
	"os"
	"time"
)

const lookInterval = time.Second

// Start adapts this process to its load until the process exits. names is the value of --tuning.
func Start(names []string) {
	follower := memoryFollower{limitsHeap: tunesCollector(names)}
	looks := append(tuners(names), follower.look)
	go func() {
		<-time.After(UntilNext(lookInterval))
		for range time.Tick(lookInterval) {
			for _, look := range looks {
				look()
			}
		}
	}()
}

// tuners returns the look function of each named tuner. It skips a tuner if the operator has configured that part of
// the runtime.
func tuners(names []string) (looks []func()) {
	if tunesCollector(names) {
		limitHeap()
		looks = append(looks, new(heapTuner).look)
	}
	if Has(names, Processors) && os.Getenv("GOMAXPROCS") == "" {
		looks = append(looks, newProcessorTuner().look)
	}
	return looks
}

func tunesCollector(names []string) bool { return Has(names, Collector) && os.Getenv("GOGC") == "" }
