// Package tuning adapts the Go runtime and the kernel's scheduling of a process to the
// load. It saves processor time and memory; a node is correct without it.
//
// It knows nothing of what a node does: internal/service starts it, and whoever
// handles many commands at once tells a BatchMeter. bench/ gives the scheduling
// policy to other programs too.
package tuning
