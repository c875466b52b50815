// Package integration tests real clusters: ten processes that run the real binaries' code, with real disks and real
// sockets on 127.0.0.1. The tests inject faults, and then check the writes that were acknowledged. They print their
// time bounds, but fail only after a minute or five times the bound, so that a slow host passes and a hang fails.
//
// This package has the tests that need real processes: a paused leader, the use of disks, memory and processors,
// captured packets, paxosctl local, and a kill at each step that internal/base/failpoint names. Other kills, network
// cuts, lost disks and changes of members are in test/cluster, in simulated time.
//
// TestOverload uses memory cgroups, slow links, and the callers of test/support/greedy, which ask for as much as they
// can.
//
// Some tests revoke rights, and replace certificates and keys, under load. In the other tests, testutil.Secure decides
// at random whether the cluster has TLS and the test works as a user other than root.
//
// CI runs the tests with the build tag "full", and the release gate adds the tests with the tag "release". Each test
// has a cluster of its own. All tests run in parallel, except the ones that measure.
//
// PAXOS_LONG=1 selects longer runs. Each prints its PAXOS_SEED, which replays the same faults. The package has only
// tests: test/support/harness manages the processes, test/chaos combines all faults and checks histories, and
// test/transcripts tests the protocol's rules without processes.
//
// These values of -run select the tests of TLS and users. A write counts as failed if the Go client returns an error
// after trying for 10 s.
//   - DrillsWithTLS: paxosctl kills, pauses, restarts, explains and backs up as it does without TLS.
//   - ThousandWriters: once a user's right is revoked in the log, none of their later writes takes effect, and their
//     open watches end.
//   - NoSecret: packets, logs and metrics contain no value, password or token; as a control, the test must find them in
//     the packets without TLS. It needs root and iproute2.
//   - TheirAuthority, GossipKeyIs: no write fails while the certificate authority or the gossip key is replaced;
//     afterwards the old authority or key is refused.
//   - APlainCluster: no write fails while a cluster gets TLS and a gossip key.
package integration
