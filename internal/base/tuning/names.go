package tuning

import (
	"fmt"
	"slices"
	"strings"
)

// What --tuning names. The figures are medians on 2 cores: how many times the server CPU
// a put costs without it, and how many times the median latency (p50) of one caller.
const (
	// Collector makes Go's collector run less often, and return memory at rest. 1.09 times
	// with one caller, 1.0 with 512, p50 1.0; and 10^6 keys take 1,502 MiB at rest, not 1,178.
	Collector = "collector"
	// Connections takes connections back from net/http (see http1.Listener). 1.65 times
	// once the client has sent a request that only net/http answers.
	Connections = "connections"
	// Monitor keeps Go's monitor thread from deep sleep. 1.09 times with 512 callers, 1.29
	// with one, p50 1.44.
	Monitor = "monitor"
	// Processors gives a process no more processors than it needs. 1.16 times with 512
	// callers, 1.28 with one, p50 1.26.
	Processors = "processors"
	// Scheduling sets SCHED_BATCH while many ask. 1.09 times with 512 callers; one caller
	// never sets it.
	Scheduling = "scheduling"

	all  = "all"
	none = "none"
)

// Names are those that --tuning may list.
var Names = []string{Collector, Connections, Monitor, Processors, Scheduling}

// Has reports whether a value of --tuning turns something on.
func Has(value []string, name string) bool {
	return slices.Contains(value, name) || slices.Contains(value, all)
}

// Check says what is wrong with a value of --tuning.
func Check(value []string) error {
	unknown := func(name string) bool { return !slices.Contains(Names, name) }
	alone := len(value) == 1 && (value[0] == all || value[0] == none)
	if alone || len(value) > 0 && !slices.ContainsFunc(value, unknown) {
		return nil
	}
	return fmt.Errorf("%q is not all, none or a list of %s", strings.Join(value, ","), strings.Join(Names, ", "))
}
