// Package sim is a deterministic simulator. It runs the real rules, loop, journal and snapshots over a disk, a network
// and clocks that are all derived from one seed. One goroutine runs a world (one simulated run). The same Scenario
// gives the same events in the same order, byte for byte.
//
// The simulator is not a model: no part of the protocol is written here a second time. It only injects faults. Messages
// are lost, delayed, duplicated and reordered. Disks lose unsynced data, fail, fill, stall and decay. Clocks differ and
// jump. Processes are killed, paused and duplicated. Package audit, which shares no code with the rules, judges what
// the processes do. The world's users keep a history, which porcupine judges.
//
// A run has two phases (after TigerBeetle's VOPR). In the first, any fault may occur, and safety must hold. In the
// second, a core heals: a quorum of acceptors and one node of each other role. Everything else stays broken, except for
// faults that stop a core by design (see World.heal). The core must make progress within a bound. Finally everything
// heals, and all learners must reach the same state.
//
// Clusters start at the newest cluster version (paxos.Reads), and so use every feature of the protocol. A tenth of them
// start one version earlier instead, and are upgraded during the first phase. Independently, half of the worlds have
// machines, and half have packs. The members change in two of three worlds without machines.
// A sixth of the worlds have quotas.
//
// In a world of machines (DrawMachines) the four nodes of a machine crash, pause, are cut off and lose their disks
// together, and the core is a quorum of whole machines. Some of these worlds end with an old volume that is put back.
//
// In a world with packs (DrawPacks) the values move to disk at a random slot, and learners save and fetch roots
// (snapshots whose values are in packs).
//
// test/cmd/sim runs many seeds, shrinks the ones that fail, and prints their traces. internal/sim/topology lists which
// nodes cannot hear each other. internal/node is the loop that both a pod and this world run.
//
// # Checkers
//
// Package audit has the checkers of what nodes write, send and apply. The simulator
// adds the following checkers. Each entry names the violation that is reported:
//
//   - age: a bounded read that misses a write which is older than the allowed or
//     the reported age
//   - broken: a process that ends by itself although its disk did not fail
//   - clone: a rolled-back disk that is still trusted by a node that heard from the
//     newer disk, or by a node of the same machine
//   - codec: a message that cannot be decoded after it was encoded
//   - convergence: a learner that, at the very end, lacks chosen slots; a
//     version that is not raised by then
//   - counted: a leader without a quorum's promises of its own ballot; a value
//     called chosen without a quorum's votes
//   - form: a value in an encoding that is newer than the cluster's version
//   - healing: a disk that is given up although it is intact, or replaced although
//     it answers
//   - idempotency: a unique idempotency key that is reported as reused or burnt
//   - lease: a lease that ends before its time
//   - linearizable: answers that no single store can have given, or that could not
//     be judged in a bounded number of steps
//   - liveness: a healed core that acknowledges no write, or answers no read, within
//     the bound
//   - log-time: log time that goes back, or runs faster than every leader's clock; a
//     new slot stamped with a time below the applied log time
//   - mute: a voter that does not vote although nothing was done to its disk
//   - not-applied: a command that takes effect although it was reported as not
//     applied, or as burnt
//   - once: an idempotency key that takes effect in two places
//   - panic: a panic of the code under test
//   - preempted: a leader that goes on after it was told of a higher promise
//   - quota: a quota whose usage differs from a walk of the learner's changes
//   - ready: a candidate in a configuration that has not begun, to which too few of
//     the new disks, or of the old disks, have answered
//   - renewal: a lease that is not renewed although nothing has ended it; its due
//     time may have passed
//   - result: a result that cannot be read
//   - session: a command treated as confirmed while its session still waits for the
//     answer
//   - snapshot: a damaged snapshot or pack although nothing was done to the disk
//   - stale-read: a linearizable read that misses a write acknowledged before the
//     read began
//   - start: a node that cannot start from its own disk
//   - state: a learner whose state, at the end, differs from the result of applying
//     the chosen log to an empty state
//   - turn: a learner that waits for a leader to finish slots while the leader
//     serves other learners again and again
//   - window: a slot proposed further ahead of the chosen ones than the window
//     allows
//
// # Adding faults and checkers
//
// For a fault, add a FaultKind to mixture.go, its effect to fault.go, and its repair to endFault there. Every
// seed then produces a different run, so run the mutants again.
//
// A checker of nodes' records and messages belongs in package audit, with a test that plants a violation. A checker of
// the answers to users belongs in check.go, planted_test.go and the list above. A checker must not use the code that it
// checks. Name it in docs/design/guarantees.md.
package sim
