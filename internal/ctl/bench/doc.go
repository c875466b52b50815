// Package bench implements paxosctl bench, which measures one cluster. The comparison with other systems is in the
// module test/bench.
package bench
