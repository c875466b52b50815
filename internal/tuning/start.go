package tuning

import (
	"os"
	"runtime"
	"time"
)

const lookInterval = time.Second

// Start adapts this process to its load for as long as it lives. It is for a process
// with one node. Names are the value of --tuning, and batches those of the node's
// loop and of its reads.
func Start(names []string, batches *BatchMeter) { run(tuners(names, batches)) }

// StartMachine is Start for a process with an acceptor and other nodes. It keeps all processors, because a goroutine
// that syncs the journal holds one until the runtime's monitor takes it away. It never sets SCHED_BATCH, which
// would delay the acceptor.
func StartMachine(names []string) {
	if Has(names, Collector) {
		run(tuners([]string{Collector}, nil))
	}
	if runtime.GOMAXPROCS(0) < 2 && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(2)
	}
}

func run(looks []func()) {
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
