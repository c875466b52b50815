// Package etcd runs etcd as a peer, a system that the benchmark compares ours with. It starts three processes of etcd's
// real server, built from its module and reached over gRPC with its own client. The package can also drive our cluster
// with that client.
//
// It is not part of the product. test/etcd compares our store's behaviour with etcd's, and test/bench/peers/members
// runs the processes.
package etcd
