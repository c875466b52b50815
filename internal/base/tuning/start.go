package tuning

import (
	"os"
	"time"
)

const lookInterval = time.Second

// Start adapts this process to its load for as long as it lives. Names are the value of --tuning.
func Start(names []string) {
	looks := tuners(names)
	go func() {
		for range time.Tick(lookInterval) {
			for _, look := range looks {
				look()
			}
		}
	}()
}

// tuners returns a function for each of the names, except for what the operator has set otherwise.
func tuners(names []string) (looks []func()) {
	if Has(names, Collector) && os.Getenv("GOGC") == "" {
		limitHeap()
		looks = append(looks, new(heapTuner).look)
	}
	if Has(names, Processors) && os.Getenv("GOMAXPROCS") == "" {
		looks = append(looks, newProcessorTuner().look)
	}
	return looks
}
