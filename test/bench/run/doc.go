// Package run is the bench: which rows there are, how a cell is measured, in what
// order systems take turns, and the command line over all that.
//
// A pair of turns is ours and each peer of a row, ours first and last by turns, on the
// same machine: never two at once, always on empty directories. What a load is is
// in test/bench/load, what a system is in test/bench/system, what comes of it in
// test/bench/report.
package run
