// Package load runs users against a cluster. Each user is a goroutine that sends one request after another (a closed
// loop), or sends at a given rate. After a warm-up comes the counted time, which is divided into intervals. The package
// reports how many operations were acknowledged in each interval, how long they took, and which failed.
//
// It records the acknowledged writes and reads them back afterwards, because a figure is worthless if the cluster loses
// data.
//
// It is independent of the system under test: users come from test/bench/system. test/bench/run measures the resources
// that the servers use.
package load
