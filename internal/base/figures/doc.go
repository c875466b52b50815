// Package figures keeps the sums of long runs of tests in files,
// docs/figures/TEST.json, and writes the figures of docs/design/testing.md from these.
//
// A run that takes a night is many legs of at most an hour. A leg is added to
// its file when it is over, with the command, the commit and the date of it;
// what is published is the sum of all legs, and nobody types it.
//
// It runs no test and judges none; it knows nothing of what its figures count.
// The commands that count are test/cmd/sim, test/cmd/model, test/cmd/crash, test/cmd/chaos and
// test/cmd/mutants, and scripts/fuzz.sh; test/cmd/figures writes the page.
package figures
