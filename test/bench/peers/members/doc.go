// Package members runs the processes of a peer's cluster: it gives them ports
// and directories, keeps what they log, kills one of them or ends them all. A Network
// puts each of them on a machine of its own, behind links with a delay.
//
// It knows no peer: what is started with which settings is in test/bench/peers/etcd
// and its neighbours. Our ten processes are started by internal/cluster/local.
package members
