// Package cluster tests whole clusters in simulated time, on test/support/testcluster.
//
// It starts no process and opens no socket. Tests that need signals, real disks or older releases are in
// test/integration, test/chaos and test/release.
//
// These values of -run select its searches, which are tests with many generated cases. Without PAXOS_LONG, each runs a
// few of its cases, chosen by PAXOS_SEED:
//   - EveryCut: three machines with each set of broken one-way links, and each blocked port. 5 s after the cut and
//     after its repair, each connected machine serves, each health indicator agrees with a put, and each watch has all
//     events or has ended with an error.
//   - CutsOfLarger (tag release): the same for a few cuts of five machines and of ten nodes.
//   - QuorumConnected (tag release): a proposer with a quorum leads in each topology that the simulator plays.
//   - HistorySearch: under seeded cuts, kills and old copies of any disks, connected nodes never serve different
//     histories. Without old copies no learner stops. One old copy loses no write if others saw it newer.
//   - OverloadSearch (tag release): under seeded thin links, slow and full disks and greedy callers there is no
//     election, no renewed lease ends, and a returning machine is sent at most 1.5 times what it needs.
package cluster
