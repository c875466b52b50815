// Package run is the benchmark's driver. It defines the rows, measures their cells, orders the systems' turns, and has
// the command line.
//
// In a pair of turns, our system and each peer of a row run on the same machine, one at a time, on empty directories.
// Ours runs first and last alternately. Loads are in test/bench/load, systems in test/bench/system, and reports in
// test/bench/report.
package run
