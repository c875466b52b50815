package transport

import (
	"bytes"
	"reflect"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A leader abridges an Accept for a machine that already has a large command: a stub (length and checksum) replaces the
// body, and the machine restores it.

// commandFrom returns a command of client whose body is size copies of filling.
func commandFrom(client paxos.NodeID, sequence paxos.Sequence, size int, filling byte) paxos.Command {
	return paxos.Command{Session: 1, Sequence: sequence, Client: client, Body: bytes.Repeat([]byte{filling}, size)}
}

// sendAbridged returns an Accept with these commands as it is sent and as it is decoded, and whether it was abridged.
func sendAbridged(t *testing.T, s *stream, commands ...paxos.Command) (sent, got paxos.Accept, abridged bool) {
	sent = paxos.Accept{Proposals: []paxos.Proposal{{Slot: 1, Value: paxos.Value{Commands: commands}}}}
	envelope := paxos.Envelope{From: "m1-proposer", To: s.Peer, Message: sent}
	m := s.abridge(queuedMessage{envelope: envelope, size: paxos.MessageSize(sent)}, sent)
	in := frameReader{from: bytes.NewReader(m.appendFrame(nil)), onControl: func(frameKind) error { return nil }}
	message, err := in.next()
	testutil.Must(t, err)
	envelope, err = paxos.DecodeEnvelope(message)
	testutil.Must(t, err)
	return sent, envelope.Message.(paxos.Accept), in.kind == abridgedFrame
}

func TestAbridgedAcceptIsRestoredExactlyOrNotAtAll(t *testing.T) {
	own := commandFrom("m2-client", 1, 100_000, 'a')
	for name, kept := range map[string][]paxos.Command{
		"the body":     {own},
		"no body":      nil,
		"another body": {commandFrom("m2-client", 1, 100_000, 'b')},
	} {
		var machine Machine
		machine.sent.add(kept)
		sent, got, abridged := sendAbridged(t, &stream{Connection: Connection{Peer: "m2-acceptor"}},
			own, commandFrom("m2-client", 2, 10, 'c'), commandFrom("m3-client", 3, 5000, 'd'))
		restored := abridged && machine.restore(got)
		if restored != (name == "the body") || restored && !reflect.DeepEqual(got, sent) {
			t.Errorf("with %s: abridged %v, restored %v", name, abridged, restored)
		}
	}
}

func TestAcceptIsNotAbridgedIfResentOrAmbiguous(t *testing.T) {
	own, s := commandFrom("m2-client", 1, 100_000, 'a'), &stream{Connection: Connection{Peer: "m2-acceptor"}}
	if _, _, abridged := sendAbridged(t, s, own, commandFrom("m2-client", 2, stubBytes, 'b')); abridged {
		t.Error("abridged an Accept with a real body of a stub's length")
	}
	if _, _, abridged := sendAbridged(t, s, own); abridged {
		t.Error("the second copy of a slot is abridged")
	}
}
