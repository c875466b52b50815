package node

import (
	"errors"
	"testing"

	"paxos/paxos"
)

func TestInboxBoundsTheBytesOfLargeMessages(t *testing.T) {
	in := newInbox(defaultCapacity)
	offer := func(bytes int) error {
		m := paxos.Propose{Commands: []paxos.Command{{Body: make([]byte, bytes)}}}
		_, err := in.tryPut(Item{Envelope: paxos.Envelope{Message: m}}, false)
		return err
	}
	for i := range inboxBytes >> 20 {
		if err := offer(1 << 20); err != nil {
			t.Fatalf("message %d: %v", i, err)
		}
	}
	if large, small := offer(1<<20), offer(1); !errors.Is(large, ErrFull) || small != nil {
		t.Errorf("a full inbox answers a large message with %v, and a small one with %v", large, small)
	}
	in.take(nil)
	if err := offer(1 << 20); err != nil {
		t.Errorf("after a turn: %v", err)
	}
}
