// Package cluster tests whole clusters in simulated time, on test/support/testcluster.
//
// It starts no process and opens no socket. Tests that need signals, real disks or older releases are in
// test/integration, test/chaos and test/release.
package cluster
