package paxos

import (
	"fmt"

	"paxos/internal/base/codec"
)

// Kind identifies a message's type in the binary form, and names its endpoint.
type Kind uint8

// Different releases exchange these numbers: never reuse one.
const (
	// KindLocal has no binary form: see local.go.
	KindLocal Kind = iota
	KindSurvey
	KindSurveyed
	KindPrepare
	KindPromise
	KindAccept
	KindAccepted
	KindNack
	KindHeartbeat
	KindHeard
	KindHighest
	KindHighestIs
	KindLearn
	KindCatchUp
	KindChosen
	KindVoted
	KindFinish
	KindPropose
	KindProposed
	KindRefused
	KindNotify
	KindHandover
	KindInit
	KindInitialised
	KindForm
	KindFormed
	KindEnroll
	KindKept
	KindStateIs
	KindSnapshotAsk
	KindSnapshotPart
	KindConfigured
	KindBegin
	KindLocate
	KindRoute
	kindEnd
)

// KindCount is the number of kinds.
const KindCount = int(kindEnd)

var kinds = []string{"local", "survey", "surveyed", "prepare", "promise", "accept", "accepted", "nack", "heartbeat",
	"heard", "highest", "highest-is", "learn", "catch-up", "chosen", "voted", "finish", "propose", "proposed",
	"refused", "notify", "handover", "init", "initialised", "form", "formed", "enroll",
	"kept", "state-is", "snapshot-ask", "snapshot-part", "configured", "begin", "locate", "route"}

func (k Kind) String() string { return enumName(kinds, int(k)) }

// AppendEnvelope appends the binary form of e to b: the head, then the body.
//
//	version (2) | kind | from | to | cluster (16 bytes) | [at] | config number | config hash (8 bytes) | body
//
// at is Envelope.At, and the config number and hash are Envelope.Config. The body has the message's fields in the order
// of its struct, as package codec encodes them. An enumeration is one byte. A field that cluster version 2 added, such
// as at, is optional. Each message has exactly one encoding.
func AppendEnvelope(b []byte, e Envelope) []byte { return AppendBody(AppendHead(b, e), e.Message) }

// AppendBody appends the part of an envelope that is the same for all receivers.
func AppendBody(b []byte, m Message) []byte { return m.append(b) }

// AppendHead appends the part before the body.
func AppendHead(b []byte, e Envelope) []byte {
	b = append(b, FormatVersion, byte(e.Message.Kind()))
	b = codec.PutBytes(b, e.From)
	b = codec.PutBytes(b, e.To)
	b = append(b, e.Cluster[:]...)
	b = codec.PutUint(codec.PutOptional(b, e.At), e.Config.Number)
	return codec.PutID(b, e.Config.Acceptors)
}

// DecodeEnvelope is the inverse of AppendEnvelope. It must consume all of b, and the result shares
// memory with b.
func DecodeEnvelope(b []byte) (Envelope, error) {
	if len(b) < 2 {
		return Envelope{}, fmt.Errorf("%w: %d bytes are too few for a message", ErrFormat, len(b))
	}
	if b[0] != FormatVersion {
		return Envelope{}, fmt.Errorf("%w: version %d, this node speaks %d", ErrFormat, b[0], FormatVersion)
	}
	kind := Kind(b[1])
	r := newReader(b[2:])
	e := Envelope{From: r.node("sender"), To: r.node("receiver")}
	r.Fixed(e.Cluster[:], "cluster id")
	e.At = Slot(r.Optional("slot of the configuration"))
	e.Config = Stamp{Number(r.Uint("configuration number")), StoreID(r.ID("configuration hash"))}
	read, ok := decoders[kind]
	if !ok {
		return Envelope{}, fmt.Errorf("%w: unknown kind of message %d", ErrFormat, byte(kind))
	}
	e.Message = read(r)
	if err := r.End(ErrFormat); err != nil {
		return Envelope{}, fmt.Errorf("%v: %w", kind, err)
	}
	return e, nil
}

// decoders has the decoder of each message's body. The number passed to codec.ReadList is the minimum encoded size of
// an item, which lets it reject an impossible length before it allocates.
var decoders = map[Kind]func(*reader) Message{
	KindSurvey: func(r *reader) Message { return Survey{Number(r.Uint("question"))} },
	KindSurveyed: func(r *reader) Message {
		return Surveyed{Number(r.Uint("question")), Standing(r.Enum(len(standings)-1, "standing")), r.Text("why"),
			StoreID(r.ID("store")), readLife(r), codec.ReadList(r, 9, "stores", readStore),
			readBallot(r), readBallot(r), r.Uint32("silence"), readSlot(r), readSlot(r), readOptionalConfiguration(r),
			readHistory(r)}
	},
	KindConfigured: func(r *reader) Message { return Configured{readConfiguration(r)} },
	KindPrepare:    func(r *reader) Message { return Prepare{readBallot(r), readSlot(r)} },
	KindPromise: func(r *reader) Message {
		return Promise{readBallot(r), StoreID(r.ID("store")), readLife(r), readSlot(r), readSlot(r), r.Bool("more"),
			readSlot(r), readSlot(r), LogTime(r.Uint("log time")), codec.ReadList(r, 13, "entries", readEntry),
			readHistory(r)}
	},
	KindAccept: func(r *reader) Message {
		return Accept{readBallot(r), readSlot(r), codec.ReadList(r, 3, "proposals", readProposal)}
	},
	KindAccepted: func(r *reader) Message {
		return Accepted{readBallot(r), StoreID(r.ID("store")), readLife(r), codec.ReadList(r, 1, "slots", readSlot)}
	},
	KindNack: func(r *reader) Message {
		return Nack{
			readBallot(r), readSlot(r), Reason(r.Enum(int(lastSentReason), "reason")), readBallot(r), readSlot(r),
		}
	},
	KindHeartbeat: func(r *reader) Message {
		return Heartbeat{readBallot(r), Number(r.Uint("count")), readSlot(r)}
	},
	KindHeard: func(r *reader) Message {
		return Heard{readBallot(r), StoreID(r.ID("store")), readLife(r), Number(r.Uint("count")), r.Bool("full")}
	},
	KindHighest: func(r *reader) Message {
		return Highest{Number(r.Uint("question")), readHistory(r), readFlag(r, "keep")}
	},
	KindHighestIs: func(r *reader) Message {
		contradicts := readFlag(r, "contradicts")
		return HighestIs{Number(r.Uint("question")), StoreID(r.ID("store")), readLife(r), readSlot(r),
			Number(r.Optional("configuration of the promise")), contradicts, readHistory(r)}
	},
	KindLearn: func(r *reader) Message {
		return Learn{StoreID(r.ID("store")), readLife(r), codec.ReadList(r, minVoteSize, "votes", readVote)}
	},
	KindCatchUp: func(r *reader) Message { return CatchUp{readSlot(r), readFlag(r, "digests")} },
	KindChosen: func(r *reader) Message {
		return Chosen{readSlot(r), readSlot(r), readSlot(r), codec.ReadList(r, 13, "entries", readEntry),
			readHistory(r)}
	},
	KindVoted: func(r *reader) Message {
		return Voted{StoreID(r.ID("store")), readLife(r), readSlot(r), readSlot(r), r.Bool("more"), readSlot(r),
			codec.ReadList(r, minVoteSize, "votes", readVote)}
	},
	KindKept:        readKept,
	KindStateIs:     readStateIs,
	KindSnapshotAsk: func(r *reader) Message { return SnapshotAsk{readSlot(r), Number(r.Uint("offset"))} },
	KindSnapshotPart: func(r *reader) Message {
		return SnapshotPart{readSlot(r), Number(r.Uint("size")), readDigest(r),
			Number(r.Uint("offset")), r.Bytes("part"), readHistory(r)}
	},
	KindFinish: func(r *reader) Message { return Finish{readSlot(r), readSlot(r)} },
	KindPropose: func(r *reader) Message {
		return Propose{Number(r.Uint("attempt")), codec.ReadList(r, minCommandSize, "commands", readCommand),
			readFlag(r, "forward")}
	},
	KindLocate:   func(*reader) Message { return Locate{} },
	KindRoute:    readRoute,
	KindProposed: func(r *reader) Message { return Proposed{codec.ReadList(r, 11, "placed", readPlaced)} },
	KindRefused: func(r *reader) Message {
		return Refused{Number(r.Uint("attempt")), codec.ReadList(r, 9, "commands", readName),
			Reason(r.Enum(int(lastSentReason), "reason")), r.Bool("uncertain"), r.node("leader"),
			r.Uint32("answering"), r.Uint32("needed")}
	},
	KindNotify: func(r *reader) Message {
		return Notify{readSlot(r), codec.ReadList(r, 13, "outcomes", readOutcome)}
	},
	KindHandover: func(r *reader) Message { return Handover{readBallot(r)} },
	KindInit:     func(*reader) Message { return Init{} },
	KindInitialised: func(r *reader) Message {
		m := Initialised{Progress: Progress(r.Enum(len(progresses)-1, "progress"))}
		r.Fixed(m.Cluster[:], "cluster id")
		m.Waiting, m.Why = codec.ReadList(r, 1, "waiting", readNode), r.Text("why")
		return m
	},
	KindForm: func(r *reader) Message {
		var m Form
		r.Fixed(m.NewCluster[:], "cluster id")
		m.NewConfig = readSeeds(r)
		return m
	},
	KindFormed: func(r *reader) Message {
		m := Formed{Standing: Standing(r.Enum(len(standings)-1, "standing"))}
		r.Fixed(m.Current[:], "cluster id")
		m.Store = StoreID(r.ID("store"))
		return m
	},
	KindEnroll: func(r *reader) Message {
		var m Enroll
		r.Fixed(m.NewCluster[:], "cluster id")
		m.Stores = codec.ReadList(r, 9, "stores", readStore)
		return m
	},
	KindBegin: func(r *reader) Message {
		var m Begin
		r.Fixed(m.NewCluster[:], "cluster id")
		m.NewConfig, m.First, m.Time = readSeeds(r), readSlot(r), LogTime(r.Uint("log time"))
		return m
	},
}

const minVoteSize = 44 // encoded bytes

func (Survey) Kind() Kind       { return KindSurvey }
func (Surveyed) Kind() Kind     { return KindSurveyed }
func (Prepare) Kind() Kind      { return KindPrepare }
func (Promise) Kind() Kind      { return KindPromise }
func (Accept) Kind() Kind       { return KindAccept }
func (Accepted) Kind() Kind     { return KindAccepted }
func (Nack) Kind() Kind         { return KindNack }
func (Heartbeat) Kind() Kind    { return KindHeartbeat }
func (Heard) Kind() Kind        { return KindHeard }
func (Highest) Kind() Kind      { return KindHighest }
func (HighestIs) Kind() Kind    { return KindHighestIs }
func (Learn) Kind() Kind        { return KindLearn }
func (CatchUp) Kind() Kind      { return KindCatchUp }
func (Chosen) Kind() Kind       { return KindChosen }
func (Voted) Kind() Kind        { return KindVoted }
func (Finish) Kind() Kind       { return KindFinish }
func (Propose) Kind() Kind      { return KindPropose }
func (Proposed) Kind() Kind     { return KindProposed }
func (Refused) Kind() Kind      { return KindRefused }
func (Notify) Kind() Kind       { return KindNotify }
func (Handover) Kind() Kind     { return KindHandover }
func (Init) Kind() Kind         { return KindInit }
func (Initialised) Kind() Kind  { return KindInitialised }
func (Form) Kind() Kind         { return KindForm }
func (Formed) Kind() Kind       { return KindFormed }
func (Enroll) Kind() Kind       { return KindEnroll }
func (Kept) Kind() Kind         { return KindKept }
func (StateIs) Kind() Kind      { return KindStateIs }
func (SnapshotAsk) Kind() Kind  { return KindSnapshotAsk }
func (SnapshotPart) Kind() Kind { return KindSnapshotPart }
func (Begin) Kind() Kind        { return KindBegin }
func (Configured) Kind() Kind   { return KindConfigured }

func (m Survey) append(b []byte) []byte { return codec.PutUint(b, m.Question) }

func (m Surveyed) append(b []byte) []byte {
	b = append(codec.PutUint(b, m.Question), byte(m.Standing))
	b = m.Life.append(codec.PutID(codec.PutBytes(b, m.Why), m.Store))
	b = codec.PutList(b, m.Stores, putStore)
	b = m.Led.append(m.Promise.append(b))
	b = putSlot(putSlot(codec.PutUint(b, m.Silent), m.Chosen), m.Floor)
	return m.History.append(m.Configuration.appendOptional(b))
}

func (m Configured) append(b []byte) []byte { return m.Configuration.append(b) }

func (m Prepare) append(b []byte) []byte { return putSlot(m.Ballot.append(b), m.First) }

func (m Promise) append(b []byte) []byte {
	b = m.Life.append(codec.PutID(m.Ballot.append(b), m.Store))
	b = codec.PutBool(putSlot(putSlot(b, m.First), m.Next), m.More)
	b = codec.PutUint(putSlot(putSlot(b, m.Floor), m.Chosen), m.Time)
	return m.History.append(codec.PutList(b, m.Entries, func(b []byte, e Entry) []byte { return e.append(b) }))
}

func (m Accept) append(b []byte) []byte {
	b = putSlot(m.Ballot.append(b), m.Chosen)
	return codec.PutList(b, m.Proposals, func(b []byte, p Proposal) []byte { return p.append(b) })
}

func (m Accepted) append(b []byte) []byte {
	return codec.PutList(m.Life.append(codec.PutID(m.Ballot.append(b), m.Store)), m.Slots, putSlot)
}

func (m Nack) append(b []byte) []byte {
	b = append(putSlot(m.Ballot.append(b), m.Slot), byte(m.Reason))
	return putSlot(m.Promise.append(b), m.Floor)
}

func (m Heartbeat) append(b []byte) []byte {
	return putSlot(codec.PutUint(m.Ballot.append(b), m.Count), m.Chosen)
}

func (m Heard) append(b []byte) []byte {
	return codec.PutBool(codec.PutUint(m.Life.append(codec.PutID(m.Ballot.append(b), m.Store)), m.Count), m.Full)
}

func (m Highest) append(b []byte) []byte {
	return putFlag(m.History.append(codec.PutUint(b, m.Question)), m.Keep)
}

func (m HighestIs) append(b []byte) []byte {
	b = m.Life.append(codec.PutID(codec.PutUint(putFlag(b, m.Contradicts), m.Question), m.Store))
	return m.History.append(codec.PutOptional(putSlot(b, m.Slot), m.Bound))
}

func putVote(b []byte, v Vote) []byte { return v.append(b) }

func (m Learn) append(b []byte) []byte {
	return codec.PutList(m.Life.append(codec.PutID(b, m.Store)), m.Votes, putVote)
}

func (m CatchUp) append(b []byte) []byte { return putFlag(putSlot(b, m.First), m.Digests) }

func (m Chosen) append(b []byte) []byte {
	b = putSlot(putSlot(putSlot(b, m.First), m.Watermark), m.Floor)
	return m.History.append(codec.PutList(b, m.Entries, func(b []byte, e Entry) []byte { return e.append(b) }))
}

func (m Voted) append(b []byte) []byte {
	b = codec.PutBool(putSlot(putSlot(m.Life.append(codec.PutID(b, m.Store)), m.First), m.Next), m.More)
	return codec.PutList(putSlot(b, m.Floor), m.Votes, putVote)
}

func (m Finish) append(b []byte) []byte { return putSlot(putSlot(b, m.First), m.Next) }

func (m Propose) append(b []byte) []byte {
	return putFlag(appendCommands(codec.PutUint(b, m.Attempt), m.Commands), m.Forward)
}

func (m Proposed) append(b []byte) []byte {
	return codec.PutList(b, m.Placed, func(b []byte, p Placed) []byte { return p.append(b) })
}

func (m Refused) append(b []byte) []byte {
	b = codec.PutUint(b, m.Attempt)
	b = codec.PutList(b, m.Commands, func(b []byte, n CommandName) []byte { return n.append(b) })
	b = codec.PutBool(append(b, byte(m.Reason)), m.Uncertain)
	return codec.PutUint(codec.PutUint(codec.PutBytes(b, m.Leader), m.Answering), m.Needed)
}

func (m Notify) append(b []byte) []byte {
	return codec.PutList(putSlot(b, m.Applied), m.Outcomes, func(b []byte, o Outcome) []byte { return o.append(b) })
}

func (m Handover) append(b []byte) []byte { return m.Ballot.append(b) }

func (Init) append(b []byte) []byte { return b }

func (m Initialised) append(b []byte) []byte {
	b = append(append(b, byte(m.Progress)), m.Cluster[:]...)
	return codec.PutBytes(codec.PutList(b, m.Waiting, putNode), m.Why)
}

func (m Form) append(b []byte) []byte { return m.NewConfig.append(append(b, m.NewCluster[:]...)) }

func (m Formed) append(b []byte) []byte {
	return codec.PutID(append(append(b, byte(m.Standing)), m.Current[:]...), m.Store)
}

func (m Enroll) append(b []byte) []byte {
	return codec.PutList(append(b, m.NewCluster[:]...), m.Stores, putStore)
}

func (m Begin) append(b []byte) []byte {
	return codec.PutUint(putSlot(m.NewConfig.append(append(b, m.NewCluster[:]...)), m.First), m.Time)
}
