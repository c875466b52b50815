package rest

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

// /view-logs lists a node's recent events. With ?newest it returns the last ones, and counts the skipped ones by kind.
func TestEventsAreSelectedBySlotOrCounted(t *testing.T) {
	w := newTestCluster(t)
	var slots []paxos.Slot
	for range 3 {
		status, b := w.client.post(t, "/send", `{"value":"x"}`)
		slots = append(slots, decode[client.Sent](t, status, b, http.StatusOK).Slot)
	}
	view := func(query string) (found []paxos.Slot, skipped map[string]int) {
		status, b := w.acceptor.get(t, "/view-logs?kind=accepted&"+query)
		got := decode[struct {
			Events  []client.Event
			Skipped map[string]int
		}](t, status, b, http.StatusOK)
		for _, e := range got.Events {
			found = append(found, e.Slot)
		}
		return found, got.Skipped
	}
	if found, _ := view(fmt.Sprint("slot=", slots[1])); !slices.Equal(slices.Compact(found), slots[1:2]) {
		t.Errorf("asked for slot %d, got %v", slots[1], found)
	}
	all, _ := view("since=0")
	newest, skipped := view("since=0&newest&limit=1")
	if len(newest) != 1 || newest[0] < slots[2] || skipped["accepted"] < len(all)-1 {
		t.Errorf("the newest of %v is %v, and %v were skipped", all, newest, skipped)
	}
}
