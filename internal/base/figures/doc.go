// Package figures keeps the sums of long runs of tests in files,
// docs/figures/TEST.json, and writes the figures of docs/design/testing.md from these.
//
// An overnight run consists of many legs of at most an hour. A finished leg is added to its file, with its command,
// commit and date. The page shows the sum of all legs, so no figure is typed by hand.
//
// It runs no test and judges none; it knows nothing of what its figures count.
// The commands that count are test/cmd/sim, test/cmd/model, test/cmd/crash, test/cmd/chaos and
// test/cmd/mutants, and scripts/fuzz.sh; test/cmd/figures writes the page.
package figures
