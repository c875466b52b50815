// Package peers lists the systems that ours is compared with, builds their servers from their modules, and starts
// clusters of them.
//
// Each peer has a subpackage that explains its settings. test/bench/system defines the interface that they implement,
// and implements it for our system.
package peers
