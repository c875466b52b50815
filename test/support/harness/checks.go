package harness

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// CheckAlive fails the test unless every node, apart from the exceptions, answers /health.
func (a *API) CheckAlive(except ...paxos.NodeID) {
	a.t.Helper()
	for _, id := range a.IDs("") {
		var h client.Health
		if !slices.Contains(except, id) && !a.Get(id, "/health", &h) {
			a.t.Errorf("%s does not answer", id)
		}
	}
}

// AwaitVersion waits until all learners have at least this cluster version.
func (a *API) AwaitVersion(least paxos.Number) {
	a.t.Helper()
	for _, id := range a.IDs(paxos.LearnerRole) {
		a.Within(10*time.Second, fmt.Sprintf("%s has cluster version %d", id, least), func() bool {
			var h client.Health
			return a.Get(id, "/health", &h) && h.ClusterVersion != nil && h.ClusterVersion.Version >= least
		})
	}
}

// AwaitMachines waits until exactly these machines are the members, and all are ready.
func (a *API) AwaitMachines(names ...string) {
	a.t.Helper()
	var acceptors, learners []paxos.NodeID
	for _, name := range names {
		acceptors = append(acceptors, paxos.NodeOf(name, paxos.AcceptorRole))
		learners = append(learners, paxos.NodeOf(name, paxos.LearnerRole))
	}
	a.Within(10*time.Second, fmt.Sprint("the members are ", names), func() bool {
		// At is 0 until a configuration is in the log. It is complete once the previous members are no longer needed.
		now := a.Configuration()
		return now.At > 0 && now.Complete() && slices.Equal(now.Acceptors(), acceptors) &&
			slices.Equal(now.Learners, learners)
	})
	for _, id := range acceptors {
		a.AwaitAnswer(id, "/machine/readyz", http.StatusOK, "")
	}
}

// AwaitAnswer waits until a GET has this status, and this text in its body.
func (a *API) AwaitAnswer(id paxos.NodeID, path string, status int, text string) {
	a.t.Helper()
	a.Within(10*time.Second, fmt.Sprintf("%s answers %s with %d %s", id, path, status, text), func() bool {
		got, body, _ := a.Fetch(id, path)
		return got == status && strings.Contains(string(body), text)
	})
}

// CheckServes fails the test unless a client service takes a write and reads it back.
func (a *API) CheckServes(id paxos.NodeID, value string) {
	a.t.Helper()
	_, err := a.Store(id).Put(Context(a.t), "served", value)
	testutil.Must(a.t, err)
	got, err := a.Store(id).Get(Context(a.t), "served")
	if testutil.Must(a.t, err); got.Text() != value {
		a.t.Fatalf("%s reads %q, want %q", id, got.Text(), value)
	}
}

// Configuration returns the newest configuration that a learner knows.
func (a *API) Configuration() *paxos.Configuration {
	newest := &paxos.Configuration{}
	for _, id := range a.IDs(paxos.LearnerRole) {
		var h client.Health
		if a.Get(id, "/health", &h) && h.Configuration != nil && h.Configuration.At > newest.At {
			newest = h.Configuration
		}
	}
	return newest
}

// Keys returns all keys with their values, read linearizably.
func (a *API) Keys() (text string) {
	a.t.Helper()
	a.Within(30*time.Second, "the store is read", func() bool {
		var page struct{ Keys []struct{ Key, Value string } }
		ok := a.Get(a.IDs(paxos.ClientRole)[0], "/kv?prefix&limit=10000", &page)
		b, err := json.Marshal(page.Keys)
		testutil.Must(a.t, err)
		text = string(b)
		return ok
	})
	return text
}

// CheckKeys fails the test unless Keys returns want, which must not be empty.
func (a *API) CheckKeys(want string) {
	a.t.Helper()
	if got := a.Keys(); got != want || !strings.Contains(got, "Value") {
		a.t.Errorf("the store has\n%.2000s\nand should have\n%.2000s", got, want)
	}
}

// AwaitEqualStates waits until all learners have the same state at the same slot.
func (a *API) AwaitEqualStates() {
	a.t.Helper()
	learners := a.IDs(paxos.LearnerRole)
	a.Within(5*time.Second, "the learners' states are equal, byte for byte", func() bool {
		states := map[string]bool{}
		for _, id := range learners {
			state, err := a.Read(id, "/snapshot")
			if err != nil {
				return false
			}
			states[string(state)] = true
		}
		return len(states) == 1
	})
}

// CheckSameSlots compares the chosen entries of both learners slot by slot.
func (a *API) CheckSameSlots() {
	a.t.Helper()
	// A learner that has just fetched a snapshot keeps no slots, until the next one is chosen.
	a.Within(10*time.Second, "learner1 has chosen slots", func() bool {
		a.Call(http.MethodPut, "client1", "/kv/one-more-slot", "")
		return len(a.chosenEntries("learner1")) > 0
	})
	first, second := a.chosenEntries("learner1"), a.chosenEntries("learner2")
	for slot, entry := range first {
		if other, ok := second[slot]; ok && other != entry {
			a.t.Errorf("slot %d holds two values: %s and %s", slot, entry, other)
		}
	}
}

func (a *API) chosenEntries(learner paxos.NodeID) map[paxos.Slot]string {
	a.t.Helper()
	slots := map[paxos.Slot]string{}
	for first := paxos.Slot(0); ; { // 0 asks for the first slot that the learner keeps
		var page struct {
			Watermark paxos.Slot `json:"watermark"`
			Entries   []struct {
				Slot  paxos.Slot      `json:"slot"`
				Value json.RawMessage `json:"value"`
			} `json:"entries"`
		}
		if !a.Get(learner, fmt.Sprintf("/chosen?from=%d&limit=10000", first), &page) {
			a.t.Fatalf("%s has no /chosen from %d on", learner, first)
		}
		for _, e := range page.Entries {
			slots[e.Slot] = string(e.Value)
			first = e.Slot + 1
		}
		if len(page.Entries) == 0 {
			return slots
		}
	}
}
