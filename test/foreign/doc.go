// Package foreign checks the front ends with third-party programs and tests written for etcd and Consul. The tests are:
//   - Textbook: clientv3, python-etcd3 and python-consul work with their defaults; ten processes count to 10,000 by
//     compare and swap while the leader is killed.
//   - Etcdctl: the 122 commands of etcdctl.txt print what they print on a real etcd; make-mirror and check perf work; a
//     real etcd starts from our snapshot.
//   - MoveIn: after seeded random operations on etcd 3.4 and 3.7, every range, lease and login answers the same from
//     the restored snapshot. So does a store that moves here and back, compared with one that stays on etcd.
//   - AlertsOfEtcd: under Prometheus, etcd's alerts for no leader, too few members and a full database fire when they
//     should, and only then.
//   - Programs: Patroni, Vault (on both APIs), OpenTofu and Consul's tool keep their locks and data while the leader is
//     killed.
//   - Discovery: Prometheus, Traefik, HAProxy, python-consul and dig follow instances that come, fail and go, and Vault
//     and Patroni register their own, while the leader and then the checker are killed.
//   - SameCatalog: after each of 2,000 seeded changes, the catalog's routes and DNS answer as a real Consul does, but
//     for the differences in docs/guides/services.md.
//   - Outage: through five minutes without a quorum DNS answers, and afterwards no healthy instance has changed.
//   - Suites/clientv3: at least 95 % of etcd's tests of KV, watch, lease, concurrency, naming and recipes must pass.
//   - Suites/common: etcd's tests with the real etcdctl.
//   - Suites/apiserver: the tests of Kubernetes' storage/etcd3 and cacher.
//   - Suites/consul: the tests of Consul's Go client for keys, sessions, locks, the catalog, health and the agent. Each
//     runs on one real machine, in a network namespace, which needs root.
//   - Nomad: a job with a service runs through a failover, in such a namespace too.
//   - Robustness: etcd's test traffic runs under the faults of test/cmd/chaos, half on ten processes and half on three
//     machines; etcd's validators check that the history is linearizable and that watches keep every rule. The long
//     form needs root and FUSE.
//
// With -short each test runs a subset. The repository has no third-party code: that comes from the module proxy, in
// the versions of go.mod, and is built in the user's cache directory. A different package, test/etcd, compares the
// state machine with etcd's, without a front end.
//
// The suites run on stores in memory. A failing test is run once more on its own, and the output reports the retry.
// Other programs are built in paxos-foreign, under the cache directory. With -short, the only servers needed
// are consul, etcd and prometheus. Debian's own Prometheus is built without consul_sd.
package foreign
