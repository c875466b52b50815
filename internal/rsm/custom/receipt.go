package custom

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// A DiskMachine applies commands in batches, and stores a Receipt with each batch. The index counts the commands that
// the machine has applied. A bundle is the commands that travel in the log as one.

// receiptFormat begins the data of a Receipt. The CRC32C has 4 bytes, big-endian, and the other numbers are varints.
//
//	| receiptFormat | the index before the batch | bundles | CRC32C |
//	bundle: | checksum | commands | time | slot | position | length, results | length, key | with a key: SHA-256 |
const receiptFormat = 1

// appliedBundle is a bundle of commands in a receipt, or the piece of a bundle that fits into the batch.
type appliedBundle struct {
	checksum    uint32 // of the bundle; it detects the log of another cluster
	commands    uint64 // the number of commands that were not deferred
	time        paxos.LogTime
	rsm.KeyNote // the idempotency key, which may be empty, and the outcome
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func newReceipt(before uint64) []byte { return codec.PutUint([]byte{receiptFormat}, before) }

func (a *appliedBundle) append(b []byte) []byte {
	o := &a.Outcome
	for _, n := range []uint64{uint64(a.checksum), a.commands, uint64(a.time), uint64(o.Slot), uint64(o.Position)} {
		b = codec.PutUint(b, n)
	}
	if b = codec.PutBytes(codec.PutBytes(b, o.Result), a.Key); a.Key != "" {
		b = append(b, a.Body[:]...)
	}
	return b
}

func readAppliedBundle(r *codec.Reader) (a appliedBundle) {
	a.checksum, a.commands, a.time = r.Uint32("checksum"), r.Uint("commands"), paxos.LogTime(r.Uint("time"))
	o := &a.Outcome
	o.Slot, o.Position, o.Result = paxos.Slot(r.Uint("slot")), r.Uint32("position"), r.Bytes("results")
	if a.Key = r.String("key"); a.Key != "" {
		r.Fixed(a.Body[:], "digest")
	}
	return a
}

func sealReceipt(receipt []byte) []byte {
	return binary.BigEndian.AppendUint32(receipt, crc32.Checksum(receipt, castagnoli))
}

// readReceipts returns the index of a machine's last command, and the bundles of its receipts by the index before each.
func readReceipts(machine DiskMachine) (last uint64, bundles map[uint64]appliedBundle, err error) {
	receipts, err := machine.Receipts()
	if err != nil {
		return 0, nil, err
	}
	bundles = map[uint64]appliedBundle{}
	for _, data := range receipts {
		end := len(data) - crc32.Size
		if end < 1 || binary.BigEndian.Uint32(data[end:]) != crc32.Checksum(data[:end], castagnoli) {
			return 0, nil, fmt.Errorf("a receipt of %d bytes is not as Commit got it", len(data))
		}
		if data[0] != receiptFormat {
			return 0, nil, &paxos.NewerError{What: "a receipt"}
		}
		r := codec.NewReader(data[1:end])
		index := r.Uint("index")
		for r.Len() > 0 && !r.Failed() {
			a := readAppliedBundle(&r)
			bundles[index] = a
			index += a.commands
		}
		if err := r.End(rsm.ErrFormat); err != nil {
			return 0, nil, err
		}
		last = max(last, index)
	}
	return last, bundles, nil
}
