// Package etcd is etcd as a peer: three processes of its real server, built from
// its module, reached over gRPC with its own client.
// Our own cluster is here too, where that client drives it.
//
// It is no part of the product; test/etcd is where our store's meaning is
// compared with etcd's. test/bench/peers/members runs the processes.
package etcd
