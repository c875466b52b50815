package tuning

import (
	"os"
	"time"
)

const lookInterval = time.Second

// Start adapts this process to its load for as long as it lives. Names are the value of --tuning, and batches those
// of the nodes' loops and of their reads.
func Start(names []string, batches *BatchMeter) {
	looks := tuners(names, batches)
	go func() {
		for range time.Tick(lookInterval) {
			for _, look := range looks {
				look()
			}
		}
	}()
}

// tuners gives a function for each of the names, but for what the operator has set otherwise.
func tuners(names []string, batches *BatchMeter) (looks []func()) {
	if Has(names, Collector) && os.Getenv("GOGC") == "" {
		limitHeap()
		looks = append(looks, new(heapTuner).look)
	}
	if Has(names, Processors) && os.Getenv("GOMAXPROCS") == "" {
		looks = append(looks, newProcessorTuner().look)
	}
	if Has(names, Scheduling) && HasDefaultPolicy(os.Getpid()) {
		looks = append(looks, (&policyTuner{batches: batches}).look)
	}
	return looks
}
