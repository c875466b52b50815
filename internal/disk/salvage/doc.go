// Package salvage builds the newest state that can be recovered from what is left of a cluster. Such a state is always
// a base plus the entries after it, and each of its values may come from any source. paxosctl recover and restore share
// this package.
//
// A Source is a running node, a snapshot, a backup or a journal. NewPlan is a pure function from what the sources hold
// to a Plan. Choose also reads the base, and plans again if it is damaged. Plan.Build carries the plan out. Nothing
// here changes a source.
package salvage
