// Package run is the benchmark's driver and command line. It defines the rows and measures their cells. A cell is one
// system under one load, and a row compares a cell of ours with the cells of other systems, the peers.
//
// A row is measured in pairs of runs: our system and each peer run on the same host, one at a time, on empty
// directories. Ours runs first and last alternately. Loads are in test/bench/load, systems in test/bench/system, and
// reports in test/bench/report.
package run
