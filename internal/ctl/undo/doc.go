// Package undo writes keys back into a running cluster, for paxosctl restore --prefix and paxosctl import. An import is
// an undo whose source is a file. Both compare first, and then write:
//
//   - A Selection names the keys, and a Source has them as they were.
//   - The plan sorts them into missing, different, equal and created since (plan.go), and decides their leases
//     (leases.go).
//   - The checks refuse a plan that cannot succeed (checks.go). A dry run ends here.
//   - The writer puts each key back on condition that it is still as the plan saw it (write.go).
//
// The package keeps no record of a run, so a repeated command compares again. It opens no files: the packages backup
// and transfer do that.
package undo
