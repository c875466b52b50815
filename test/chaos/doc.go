// Package chaos runs ten real processes over real sockets, injects faults into them, their network and their disks, and
// checks the answers to users and the nodes' actions.
//
// Four kinds of users work at once while the nemesis (Jepsen's name for the fault injector) runs: registers (put,
// swap), lists (append), counters (increments, retried under one idempotency key until acknowledged), and locks (fenced
// writes by holders who sleep too long). A checker (porcupine) decides whether all answers could have come from one
// store that never fails. A history that it cannot decide is a failure too, and it must reject answers that the test
// has falsified on purpose. Keys are replaced after some dozens of operations, so that each key's history is short and
// quick to decide.
//
// Each kind of fault has a phase: kill -9, SIGSTOP, SIGTERM, network cuts (in namespaces, test/support/netns), failing
// and short writes and syncs, slow syncs (on disks of test/chaos/lossfs), and power cuts. A power cut hits all
// acceptors at once, and may lose their unsynced data. The other faults hit one node of a role at a time. Every process
// traces what it persisted and sent (PAXOS_TRACE_DIR), and package audit checks the traces against the simulator's
// invariants.
//
// With Options.Members an operator works beside the nemesis. It adds, removes and replaces acceptors and learners,
// resizes quorums, empties and damages disks, kills new nodes and learners permanently, runs two processes under one
// id, and restarts disks that were replaced long ago. It deletes former members as early as is allowed.
//
// With Options.Machines three processes run all roles, and each fault hits a whole machine. Machines also lose their
// volumes, and get old copies of them back.
//
// With Options.Mistakes a second cluster has the same names, and an operator confuses the two: wrong and reused
// addresses, swapped directories, differing lists, signals. No answer may hold the other cluster's data, untouched
// nodes must serve while a mistake lasts, and all nodes after it is undone.
//
// With Options.Packs the values move to tiny packs at a random moment. One learner at a time then loses packs, or finds
// bits flipped in them. It may exit, and must recover when it is started again.
//
// With Options.Guest a foreign program works through etcd's API in place of the users (test/foreign).
//
// A run also fails if it has too few operations, faults of a kind, successes in a phase, or leader changes.
// test/cmd/chaos runs the long form. Related packages: sim injects these faults and more at random, without processes;
// test/integration measures single faults; test/cluster tests given topologies.
package chaos
