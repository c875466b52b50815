// Package tuning adapts the Go runtime of a process to the load. It saves processor time and memory; a node is correct
// without it. docs/design/performance.md has what each part gains.
package tuning
