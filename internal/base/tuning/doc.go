// Package tuning adapts the Go runtime of a process to the load. It saves processor time and memory, and a node is
// correct without it. Once a second, each tuner's method look samples the process and adjusts the runtime. Such a
// sample is called a look. docs/design/performance.md says what each tuner gains.
package tuning
