package paxos

import (
	"errors"
	"fmt"

	"paxos/internal/base/codec"
)

// The binary form is a sequence of fields, encoded by package codec. Decoding is strict: a decoded value encodes to the
// same bytes again, so sender and receiver compute the same digest.
//
// Fields that a later cluster version added are omitted while they are zero, so that older releases can read the
// encoding. When such a field is present, a prefix announces it (codec.PutOptional, PutFlag and PutMark). The fields of
// cluster version 2, for example, stay 0 until the cluster has recorded its configuration in the log.

// FormatVersion is the first byte of every binary envelope. Other versions are rejected, never
// skipped. Format 1 had no Life.
const FormatVersion = 2

// ErrFormat is wrapped by every decoding error.
var ErrFormat = errors.New("malformed binary form")

type reader struct {
	codec.Reader
	// recentIDs caches node ids, because a message repeats the same few ids.
	recentIDs [4]NodeID
	next      int // the index in recentIDs to replace next
}

func newReader(b []byte) *reader { return &reader{Reader: codec.NewReader(b)} }

func (r *reader) node(what string) NodeID {
	b := r.Bytes(what)
	if len(b) == 0 {
		return ""
	}
	for _, id := range r.recentIDs {
		if string(b) == string(id) {
			return id
		}
	}
	id := NodeID(b)
	if err := CheckNodeID(id); err != nil {
		r.Fail(err.Error())
		return ""
	}
	r.recentIDs[r.next] = id
	r.next = (r.next + 1) % len(r.recentIDs)
	return id
}

func (b Ballot) append(to []byte) []byte {
	to = codec.PutUint(codec.PutOptional(to, b.Config), b.Number)
	to = codec.PutBytes(to, b.Proposer)
	return codec.PutID(to, b.Start)
}

func readBallot(r *reader) Ballot {
	return Ballot{Number(r.Optional("ballot configuration")), Number(r.Uint("ballot number")),
		r.node("ballot proposer"), StartID(r.ID("ballot start"))}
}

func (c *Command) append(to []byte) []byte { return append(c.appendHead(to), c.Body...) }

// appendHead appends everything but the bytes of Body.
func (c *Command) appendHead(to []byte) []byte {
	to = codec.PutID(to, c.Session)
	to = codec.PutUint(to, c.Sequence)
	to = codec.PutUint(to, c.Confirmed)
	to = codec.PutUint(to, c.Admitted)
	to = codec.PutBytes(to, c.Client)
	to = codec.PutBytes(to, c.Key)
	return codec.PutUint(to, len(c.Body))
}

func appendCommands(to []byte, commands []Command) []byte {
	to = codec.PutUint(to, len(commands))
	for i := range commands {
		to = commands[i].append(to)
	}
	return to
}

func readCommand(r *reader) Command {
	c := Command{
		Session:   SessionID(r.ID("session")),
		Sequence:  Sequence(r.Uint("sequence")),
		Confirmed: Sequence(r.Uint("confirmed sequence")),
		Admitted:  Slot(r.Uint("admission slot")),
		Client:    r.node("client"),
		Key:       r.Text("idempotency key"),
	}
	if len(c.Key) > MaxKeyBytes {
		r.Fail(fmt.Sprintf("idempotency key of %d bytes, at most %d are allowed", len(c.Key), MaxKeyBytes))
	}
	c.Body = r.Bytes("command body")
	return c
}

const minCommandSize = 14 // encoded bytes

func (v Value) append(to []byte) []byte { return appendCommands(v.appendHead(to), v.Commands) }

// appendHead appends everything but the commands.
func (v Value) appendHead(to []byte) []byte {
	if to = codec.PutFlag(to, v.Checksums); v.Author != 0 {
		to = codec.PutID(codec.PutMark(to), v.Author)
	}
	return codec.PutUint(codec.PutOptional(to, v.Began), v.Time)
}

func readValue(r *reader) (v Value) {
	if v.Checksums = r.Flag(); r.Mark() {
		if v.Author = Number(r.ID("author")); v.Author == 0 {
			r.Fail("author")
		}
	}
	v.Began = Number(r.Optional("configuration that began"))
	v.Time = LogTime(r.Uint("log time"))
	v.Commands = codec.ReadList(r, minCommandSize, "commands", readCommand)
	return v
}

func (p Proposal) append(to []byte) []byte { return p.Value.append(codec.PutUint(to, p.Slot)) }

func readProposal(r *reader) Proposal { return Proposal{Slot(r.Uint("slot")), readValue(r)} }

func (e Entry) append(to []byte) []byte {
	return e.Value.append(e.Ballot.append(codec.PutUint(to, e.Slot)))
}

func readEntry(r *reader) Entry {
	return Entry{Slot(r.Uint("slot")), readBallot(r), readValue(r)}
}

func (v Vote) append(to []byte) []byte {
	to = v.Ballot.append(codec.PutUint(to, v.Slot))
	to = append(to, v.Digest[:]...)
	to = codec.PutBool(to, v.Value != nil)
	if v.Value != nil {
		to = v.Value.append(to)
	}
	return to
}

func readVote(r *reader) Vote {
	v := Vote{Slot: Slot(r.Uint("slot")), Ballot: readBallot(r)}
	r.Fixed(v.Digest[:], "digest")
	if r.Bool("value flag") {
		value := readValue(r)
		v.Value = &value
	}
	return v
}

func (o Outcome) append(to []byte) []byte {
	to = codec.PutID(to, o.Session)
	to = codec.PutUint(to, o.Sequence)
	to = append(to, byte(o.Verdict))
	to = codec.PutUint(to, o.Slot)
	to = codec.PutUint(to, o.Position)
	return codec.PutBytes(to, o.Result)
}

func readOutcome(r *reader) Outcome {
	return Outcome{
		Session:  SessionID(r.ID("session")),
		Sequence: Sequence(r.Uint("sequence")),
		Verdict:  Verdict(r.Enum(len(verdicts)-1, "verdict")),
		Slot:     Slot(r.Uint("slot")),
		Position: r.Uint32("position"),
		Result:   r.Bytes("result"),
	}
}

// putFlag appends a bool that a later cluster version added. While it is false, the form is the one that older releases
// read. Unlike codec.PutFlag, which has a prefix of its own, it writes true as the optional number 1.
func putFlag(b []byte, set bool) []byte {
	if set {
		return codec.PutOptional(b, uint64(1))
	}
	return b
}

func readFlag(r *reader, what string) bool {
	n := r.Optional(what)
	if n > 1 {
		r.Fail(what)
	}
	return n == 1
}

func putSlot(b []byte, s Slot) []byte     { return codec.PutUint(b, s) }
func putNode(b []byte, id NodeID) []byte  { return codec.PutBytes(b, id) }
func readSlot(r *reader) Slot             { return Slot(r.Uint("slot")) }
func readNode(r *reader) NodeID           { return r.node("node id") }
func putStore(b []byte, s StoreOf) []byte { return codec.PutID(codec.PutBytes(b, s.Acceptor), s.Store) }

func (l Life) append(to []byte) []byte {
	return codec.PutUint(codec.PutUint(codec.PutID(codec.PutUint(to, l.Starts), l.Run), l.Began), l.Position)
}

func readLife(r *reader) Life {
	return Life{Number(r.Uint("starts")), StartID(r.ID("run")), Number(r.Uint("beginning")), Number(r.Uint("position"))}
}

func readDigest(r *reader) (d Digest) {
	r.Fixed(d[:], "digest")
	return d
}

func readStore(r *reader) StoreOf {
	return StoreOf{r.node("acceptor"), StoreID(r.ID("store id"))}
}

func (n CommandName) append(to []byte) []byte {
	return codec.PutUint(codec.PutID(to, n.Session), n.Sequence)
}

func readName(r *reader) CommandName {
	return CommandName{SessionID(r.ID("session")), Sequence(r.Uint("sequence"))}
}

func (p Placed) append(to []byte) []byte {
	to = CommandName{p.Session, p.Sequence}.append(to)
	return codec.PutUint(codec.PutUint(to, p.Slot), p.Position)
}

func readPlaced(r *reader) Placed {
	n := readName(r)
	return Placed{n.Session, n.Sequence, readSlot(r), r.Uint32("position")}
}

func (c Seeds) append(to []byte) []byte {
	to = codec.PutUint(to, c.Number)
	return codec.PutList(codec.PutList(to, c.Acceptors, putNode), c.Learners, putNode)
}

func readSeeds(r *reader) Seeds {
	return Seeds{Number(r.Uint("configuration number")), codec.ReadList(r, 1, "acceptors", readNode),
		codec.ReadList(r, 1, "learners", readNode)}
}

// AppendOutcome appends the binary form of o to b.
func AppendOutcome(b []byte, o Outcome) []byte { return o.append(b) }

// DecodeOutcome is the inverse of AppendOutcome. It must consume all of b.
func DecodeOutcome(b []byte) (Outcome, error) {
	r := newReader(b)
	o := readOutcome(r)
	return o, r.End(ErrFormat)
}
