package wire_test

import (
	"fmt"
	"testing"
	"time"

	"paxos/internal/wire"
	"paxos/paxos"
)

// The frames must not change, because programs of other versions write and read them.
func TestFramesMatchTheGoldenBytes(t *testing.T) {
	applied := wire.Applied{ID: 300, Slot: 9, Position: 2, Result: []byte{1, 2},
		Name: paxos.CommandName{Session: 1 << 56, Sequence: 200}}
	read := wire.Read{ID: 5, Timeout: time.Second, Consistency: wire.AfterSession, Binary: true, Seen: 1 << 33}
	answer := wire.Answer{ID: 5, Status: 200, Head: []byte("Vary: Accept\r\n"), Body: []byte("value")}
	for _, c := range []struct {
		want  string
		frame []byte
	}{
		{"00000000", wire.AppendHeartbeat(nil)},
		{"0000000e01ac02c0843d036b6579626f6479", wire.AppendWrite(nil, 300, time.Second, "key", []byte("body"))},
		{"0000001102ac0209020100000000000000c8010102", wire.AppendApplied(nil, applied)},
		{"0000000403037b7d", wire.AppendRefused(nil, 3, []byte("{}"))},
		{"000000080562656361757365", wire.AppendText(nil, wire.KindFault, "because")},
		{"0000000e0605c0843d4180808080206b6579", wire.AppendRead(nil, read, "key")},
		{"000000180705c8010e566172793a204163636570740d0a76616c7565", wire.AppendAnswer(nil, answer)},
	} {
		if got := fmt.Sprintf("%x", c.frame); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
