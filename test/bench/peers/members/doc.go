// Package members runs the server processes of a peer, a system that the benchmark compares ours with. It assigns ports
// and directories, keeps the logs, and kills one process or stops all. A Network puts each process on a simulated
// machine, behind links with a delay.
//
// It is independent of any peer: commands and settings are in test/bench/peers/etcd and its neighbours.
// internal/cluster/local starts our own ten processes.
package members
