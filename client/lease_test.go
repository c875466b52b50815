package client_test

import (
	"testing"
	"time"

	"paxos/client"
)

// Each renewal also leaves time for two more attempts.
func TestLeasesGrantedTogetherRenewAtDifferentTimes(t *testing.T) {
	const ttl = 30 * time.Second
	first, last := ttl, time.Duration(0)
	for range 1000 {
		after := client.RenewAfter(ttl)
		first, last = min(first, after), max(last, after)
	}
	if first < ttl/6 || last > ttl/3 || last-first < ttl/8 {
		t.Errorf("a thousand are renewed after %v to %v", first, last)
	}
}
