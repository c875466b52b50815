// Package undo restores keys into a running cluster, for paxosctl restore --prefix. It compares first, and then writes:
//
//   - A Selection names the keys, and a Source has them as they were.
//   - The plan sorts them into missing, different, equal and created since.
//   - The writer puts each key back on condition that it is still as the plan saw it.
//
// The package keeps no record of a run, so a repeated command compares again. It does not open backups: package backup
// does that.
package undo
