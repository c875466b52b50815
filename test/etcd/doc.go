// Package etcd applies the same thousands of random sequences of operations to the store's state machine (package kv)
// and to an embedded etcd server, both from revision 1 on. Every answer, revision and event must be equal.
// differences_test.go lists, explains and demonstrates the intended differences.
//
// It is a module of its own, so that the product does not depend on etcd, and has only tests. PAXOS_ETCD_SEED sets the
// seed of a run, and PAXOS_ETCD_SEQUENCES its length.
package etcd
