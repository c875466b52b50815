// Package bench has paxosctl bench, which measures one cluster. The comparison with other systems is the module bench.
package bench
