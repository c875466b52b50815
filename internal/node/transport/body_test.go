package transport

import (
	"bytes"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A large message to several peers is encoded once, into a shared body. Its memory may be reused only when no stream is
// still writing it.
func TestSharedBodyIsReusedOnlyAfterItsLastWrite(t *testing.T) {
	h := newHub(t, newFakeResolver())
	list := acceptEnvelopes(512)
	queues := addLinks(h, list)
	sent := func() paxos.Digest { return list[0].Message.(paxos.Accept).Proposals[0].Value.Digest() }
	read := func(all []byte) paxos.Digest {
		b, err := readFrame(bytes.NewReader(all))
		testutil.Must(t, err)
		e, err := paxos.DecodeEnvelope(b)
		testutil.Must(t, err)
		return e.Message.(paxos.Accept).Proposals[0].Value.Digest()
	}
	h.Send(list)
	first := sent()
	queues[0].writeAll()
	queues[1].writeAll()

	rest, taken := queues[2].take(nil)
	if !taken[0].isZeroCopy() {
		t.Fatal("the body is copied, and nothing is tested")
	}
	var all []byte
	_, err := writeFrames(nil, rest, taken, func(b []byte) error {
		if all != nil { // the head is written, and the body is next: send another large message
			list = acceptEnvelopes(400)
			h.Send(list)
			queues[0].writeAll()
		}
		all = append(all, b...)
		return nil
	})
	testutil.Must(t, err)
	if read(all) != first {
		t.Error("the last peer got the bytes of another message")
	}
	for _, q := range queues[1:] {
		if second := takeFrames(q.sendQueue); read(second) != sent() {
			t.Error("the next message is not the expected one")
		}
	}
}
