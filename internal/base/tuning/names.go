package tuning

import (
	"fmt"
	"slices"
	"strings"
)

// The names that --tuning accepts.
const (
	// Collector names the tuner that keeps less garbage beside a large state, and returns memory when the node is idle.
	Collector = "collector"
	// Monitor names the tuner that keeps the Go runtime's monitor thread (sysmon) from deep sleep.
	Monitor = "monitor"
	// Processors names the tuner that lowers GOMAXPROCS to what the process needs.
	Processors = "processors"

	all  = "all"
	none = "none"
)

// Names lists the names that --tuning may combine.
var Names = []string{Collector, Monitor, Processors}

// Has reports whether a value of --tuning enables name.
func Has(value []string, name string) bool {
	return slices.Contains(value, name) || slices.Contains(value, all)
}

// Check returns an error if a value of --tuning is invalid.
func Check(value []string) error {
	unknown := func(name string) bool { return !slices.Contains(Names, name) }
	alone := len(value) == 1 && (value[0] == all || value[0] == none)
	if alone || len(value) > 0 && !slices.ContainsFunc(value, unknown) {
		return nil
	}
	return fmt.Errorf("%q is not all, none or a list of %s", strings.Join(value, ","), strings.Join(Names, ", "))
}
