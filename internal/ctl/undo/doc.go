// Package undo brings keys back into a running cluster, for paxosctl restore --prefix. It compares first, and then
// repairs:
//
//   - A Selection names the keys, and a Source has them as they were.
//   - The plan sorts them into missing, different, equal and created since.
//   - The writer puts each key back on condition that it is still as the plan saw it.
//
// It keeps no record of a run, so a repeated command simply compares again. It opens no backup: package backup does.
package undo
