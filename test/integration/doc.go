// Package integration starts real clusters (ten processes of the real
// binaries' code, real disks, real sockets on 127.0.0.1), breaks them on
// purpose, and judges what they acknowledged. Bounds in seconds are printed; a
// test fails only after a minute or five times its bound, so that a slow day is no
// failure and a hang is.
//
// It has the tests that need real processes: a paused leader, the use of disks, memory and processors, packets on a
// wire, paxosctl local, and a kill at each step that internal/base/failpoint has a name for. Other kills, cuts, lost
// disks and changes of members are in test/cluster, in simulated time.
//
// TestOverload has the greedy callers of test/support/greedy, memory cgroups and thin links.
//
// Rights are taken away, and certificates and keys exchanged, under load. In the other tests, testutil.Secure draws
// whether they have TLS too, and work as a user who is not root.
//
// CI runs the tests with the build tag "full", and the gate adds those with the tag "release". Each test has a cluster
// of its own, and all but those that measure run in parallel.
//
// Longer forms run with PAXOS_LONG=1; PAXOS_SEED, which every such run prints,
// draws the same faults again. It has no code of its own; processes are
// handled by test/support/harness, all faults at once and a checker of histories are
// test/chaos's, and rules without processes are played in test/transcripts.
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
