// Package foreign lets programs and tests that were written for etcd and Consul judge the front ends:
//
//	Textbook    clients with their default addresses, on ten processes
//	Etcdctl     etcdctl's verbs, on a real etcd and on a local cluster
//	Suites      the tests of etcd and of Kubernetes' storage, on stores in memory
//	Robustness  etcd's traffic and validators, on ten processes under faults
//
// With -short each is a part of itself. The tree has no foreign code: it comes from the module proxy, in the versions
// of go.mod, and is built in the user's cache directory. It is not test/etcd, which compares the state machine with
// etcd's, without a front end.
package foreign
