package client_test

import (
	"testing"
	"time"

	"paxos/client"
)

// A renewal comes after a sixth to a third of the TTL. That leaves time for two more attempts.
func TestLeasesGrantedTogetherRenewAtDifferentTimes(t *testing.T) {
	const ttl = 30 * time.Second
	first, last := ttl, time.Duration(0)
	for range 1000 {
		after := client.RenewAfter(ttl)
		first, last = min(first, after), max(last, after)
	}
	if first < ttl/6 || last > ttl/3 || last-first < ttl/8 {
		t.Errorf("1000 renewal delays range from %v to %v", first, last)
	}
}
