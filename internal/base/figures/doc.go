// Package figures stores the totals of long test runs in the files docs/figures/TEST.json, and generates the figures of
// docs/design/testing.md from them.
//
// An overnight run consists of many shorter runs of at most an hour, called legs. A finished leg is added to its file,
// with its command, commit and date. The page shows the sum of all legs, so no figure is typed by hand.
//
// The package runs no tests, and does not interpret the counts. They come from test/cmd/sim, test/cmd/model,
// test/cmd/crash, test/cmd/chaos, test/cmd/mutants and scripts/fuzz.sh. test/cmd/figures writes the page.
package figures
