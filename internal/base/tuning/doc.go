// Package tuning adapts the Go runtime of a process to the load. It saves processor time and memory, and a node is
// correct without it. Once a second, each tuner's tick method samples the process and adjusts the runtime.
// docs/design/performance.md says what each tuner gains.
package tuning
