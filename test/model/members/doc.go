// Package members checks the rules by which a cluster changes its acceptors and learners. It has six abstract
// models, one in each file:
//
//   - ballots.go: ballots of several configurations choose one value in a slot (leader.go), and reads miss none
//     (reads.go).
//   - queries.go: a read misses no chosen slot although several queries are in flight.
//   - election.go: a candidate campaigns in the configuration in which it can lead.
//   - healing.go: two processes of one id neither stop the cluster nor replace each other for ever.
//   - snapshots.go: no chosen slot is lost by truncation, or when the nodes that left are deleted.
//   - init.go: blank acceptors beside a cluster do not become a second one.
//
// search.go visits every state of a model breadth first, or walks it at random. spaces.go lists the bounds, and
// the planted bugs that the search must find.
//
// The models are not the product's code, and import none of it: they show that the rules are right, not that the
// code follows them. Package model checks the code, and runs this package for its flag -members.
package members
