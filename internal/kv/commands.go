package kv

import (
	"encoding/binary"
	"fmt"
	"math"
	"unicode/utf8"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// A command's body is encoded as a version, an operation and its operands. The numbers are stored in logs on disk:
// never reuse one. Package rsm uses 4, 5, 15 and 17 to 19, and rsm/custom uses 64 and above.
const (
	bodyVersion = rsm.BodyVersion

	opAppend    = 1
	opBurn      = 2
	opBurnKey   = 3
	opTxn       = 6
	opGrant     = 7
	opKeepAlive = 8
	opRevoke    = 9
	opExpire    = 10
	opCompact   = 11
	opAcquire   = 12
	opRelease   = 13
	opProclaim  = 14
	opBundle    = 16

	opAs               = 20 // wraps a command with the identity of its user
	opEnableUsers      = 21
	opDisableUsers     = 22
	opAddUser          = 23
	opDeleteUser       = 24
	opChangePassword   = 25
	opGrantRole        = 26
	opRevokeRole       = 27
	opAddRole          = 28
	opDeleteRole       = 29
	opGrantPermission  = 30
	opRevokePermission = 31

	opFlat  = 32
	opRenew = 33

	opKeepRootLogin = 34 // before a command that changes users

	opLimit = 35

	// This operation needs the cluster version paxos.CompactionVersion.
	opCompactingLimit = 36

	// These operations need paxos.PacksVersion.
	opMoveValues = 37
	opDiskLimit  = 38

	// This operation needs paxos.UndoVersion.
	opSkip = 39

	// These operations need paxos.QuotaVersion.
	opQuota       = 40
	opRemoveQuota = 41

	// These operations need paxos.CredentialsVersion.
	opAsCredential      = 42 // like opAs, with Identity.Credential
	opDeleteUserAt      = 43
	opReplacePassword   = 44 // a ChangePassword with KeepOld or Proof
	opEndOldPassword    = 45
	opEndToken          = 46
	opRevokeCertificate = 47
)

// ErrUnknownCommand is wrapped by the error for a command that this release cannot decode. A learner that finds such a
// command in the log must stop.
var ErrUnknownCommand = rsm.ErrUnknownCommand

// These commands are the same for every state machine.
type (
	// Open opens the session of its command. The commands of a session that is not open have no effect.
	Open = rsm.Open
	// Touch does nothing but keep its session open.
	Touch = rsm.Touch
	// ExpireSession closes Session if its last use was at Used, and a day of log time has passed. Learners propose it.
	ExpireSession = rsm.ExpireSession
	// Raise makes Version the cluster's version, if it is the next version; with IfEmpty, only if nothing was ever
	// stored.
	Raise = rsm.Raise
)

// These commands are encoded by Append, BurnKey and Burn, not by Encode. They have an older format, whose operands have
// no length prefix.
type (
	appendValue string
	burnKey     string
	burn        paxos.CommandName
)

// Append returns the body of a command that appends a value to the log of values, an append-only list (values.go).
func Append(value string) []byte {
	return append([]byte{bodyVersion, opAppend}, value...)
}

// BurnKey returns the body of a command that cancels an idempotency key. No command with that key takes effect
// afterwards. If one has already taken effect, the burn changes nothing.
func BurnKey(key string) []byte {
	return append([]byte{bodyVersion, opBurnKey}, key...)
}

// Burn returns the body of a command that cancels the command with the given name (session and sequence number), unless
// that has already taken effect.
func Burn(name paxos.CommandName) []byte {
	b := binary.BigEndian.AppendUint64([]byte{bodyVersion, opBurn}, uint64(name.Session))
	return binary.BigEndian.AppendUint64(b, uint64(name.Sequence))
}

// Encode returns the body of a command: Open, Touch, ExpireSession, Txn, Flat, Bundle, Grant, KeepAlive, Renew, Revoke,
// Expire, Compact, Acquire, Release, Proclaim, Raise, paxos.Configure, paxos.Hold, Limit, MoveValues, Skip, Quota,
// RemoveQuota, or a command that changes users. It panics on any other type. Use Check to validate the command.
func Encode(command any) []byte {
	b := []byte{bodyVersion, 0}
	switch c := command.(type) {
	case Open, Touch, ExpireSession, Raise, paxos.Configure, paxos.Hold:
		return rsm.Encode(c)
	case Txn:
		b = AppendTxn(make([]byte, 0, c.encodedSize()), c)
	case Flat:
		b = putTxn(append(make([]byte, 0, c.encodedSize()), bodyVersion, opFlat), c.Txn)
	case Renew:
		b[1] = opRenew
		b = codec.PutList(b, c.IDs, codec.PutID[LeaseID])
	case Bundle:
		b = AppendBundle(nil, c)
	case Grant:
		b[1] = opGrant
		b = codec.PutUint(codec.PutID(b, c.ID), c.TTL)
	case KeepAlive:
		b[1] = opKeepAlive
		b = codec.PutID(b, c.ID)
	case Revoke:
		b[1] = opRevoke
		b = codec.PutID(b, c.ID)
	case Expire:
		b[1] = opExpire
		b = codec.PutUint(codec.PutUint(codec.PutID(b, c.ID), c.Renewal), c.Due)
	case Compact:
		b[1] = opCompact
		b = codec.PutBool(codec.PutUint(b, c.Revision), c.Automatic)
	case Acquire:
		b[1] = opAcquire
		b = codec.PutBytes(append(b, byte(c.Queue)), c.Name)
		b = codec.PutBytes(codec.PutUint(codec.PutID(b, c.Lease), c.TTL), c.Value)
	case Release:
		b[1] = opRelease
		b = codec.PutUint(codec.PutBytes(append(b, byte(c.Queue)), c.Name), c.Token)
	case Proclaim:
		b[1] = opProclaim
		b = codec.PutUint(codec.PutBytes(append(b, byte(c.Queue)), c.Name), c.Token)
		b = codec.PutBytes(b, c.Value)
	case Limit:
		if b[1] = opLimit; c.Compacts {
			b[1] = opCompactingLimit
		}
		if b = c.append(b); c.DiskBytes > 0 {
			b[1] = opDiskLimit
			b = codec.PutUint(codec.PutBool(b, c.Compacts), c.DiskBytes)
		}
	case MoveValues:
		b[1] = opMoveValues
	case Skip:
		b[1] = opSkip
		b = codec.PutList(codec.PutUint(b, c.Above), c.Spans, putSpan)
	case Quota:
		b = c.append([]byte{bodyVersion, opQuota})
	case RemoveQuota:
		b = codec.PutBytes([]byte{bodyVersion, opRemoveQuota}, c.Prefix)
	case userCommand:
		b[1] = c.op()
		b = c.put(b)
	default:
		panic(fmt.Sprintf("kv: %T is not a command", command))
	}
	return b
}

// decode is the inverse of Encode, Append, Burn and BurnKey. It is strict: encoding its result reproduces body byte for
// byte.
func decode(body []byte) (any, error) { return decodeWithin(body, math.MaxInt) }

// decodeWithin is like decode, but refuses a transaction of more than limit operations and conditions.
func decodeWithin(body []byte, limit int) (any, error) {
	if len(body) < 2 || body[0] != bodyVersion {
		return rsm.Decode(body) // returns the error
	}
	op, rest := body[1], body[2:]
	switch op {
	case opAppend, opBurnKey:
		if !utf8.Valid(rest) {
			return nil, fmt.Errorf("%w: a text that is not UTF-8", ErrUnknownCommand)
		}
		if op == opAppend {
			return appendValue(rest), nil
		}
		return burnKey(rest), nil
	case opBurn:
		if len(rest) != 16 {
			return nil, fmt.Errorf("%w: a command name of %d bytes", ErrUnknownCommand, len(rest))
		}
		return burn{
			Session:  paxos.SessionID(binary.BigEndian.Uint64(rest)),
			Sequence: paxos.Sequence(binary.BigEndian.Uint64(rest[8:])),
		}, nil
	}
	r := codec.NewReader(rest)
	t := txnReader{&r, limit}
	c := readOperands(op, &t)
	if t.left < 0 {
		return nil, tooManyOperations(limit)
	}
	if c == nil {
		return rsm.Decode(body)
	}
	if err := r.End(ErrFormat); err != nil {
		return nil, fmt.Errorf("%w: operation %d: %w", ErrUnknownCommand, op, err)
	}
	return c, nil
}

// readOperands decodes the operands of the operation op, and returns its command. It returns nil if op is not one of
// this package's operations.
func readOperands(op byte, t *txnReader) any {
	r := t.Reader
	switch op {
	case opTxn:
		return t.txn(1)
	case opFlat:
		return Flat{t.txn(1)}
	case opRenew:
		return Renew{codec.ReadList(r, 8, "leases", func(r *codec.Reader) LeaseID { return LeaseID(r.ID("lease")) })}
	case opBundle:
		var b Bundle
		eachPart(r, nil, func(p part, puts []plainPut) []plainPut {
			b = append(b, Part{string(p.key), p.body})
			return puts[:0]
		})
		return b
	case opGrant:
		return Grant{LeaseID(r.ID("lease")), paxos.LogTime(r.Uint("time to live"))}
	case opKeepAlive:
		return KeepAlive{LeaseID(r.ID("lease"))}
	case opRevoke:
		return Revoke{LeaseID(r.ID("lease"))}
	case opExpire:
		return Expire{LeaseID(r.ID("lease")), r.Uint("renewal"), paxos.LogTime(r.Uint("due time"))}
	case opCompact:
		return Compact{Revision(r.Uint("revision")), r.Bool("kept")}
	case opAcquire:
		return Acquire{Queue(r.Enum(int(Elections), "queue")), r.String("name"), LeaseID(r.ID("lease")),
			paxos.LogTime(r.Uint("time to live")), r.String("value")}
	case opRelease:
		return Release{Queue(r.Enum(int(Elections), "queue")), r.String("name"), Revision(r.Uint("token"))}
	case opProclaim:
		return Proclaim{Queue(r.Enum(int(Elections), "queue")), r.String("name"), Revision(r.Uint("token")),
			r.String("value")}
	case opMoveValues:
		return MoveValues{}
	case opSkip:
		return Skip{Revision(r.Uint("revision")), codec.ReadList(r, 2, "spans", readSpan)}
	case opQuota:
		return readQuota(r)
	case opRemoveQuota:
		return RemoveQuota{r.String("prefix")}
	case opDiskLimit:
		l := readLimit(r)
		if l.Compacts, l.DiskBytes = r.Bool("compacts"), r.Int("limit on the disk"); l.DiskBytes == 0 {
			r.Fail("a limit on the disk of 0 bytes")
		}
		return l
	case opLimit, opCompactingLimit:
		l := readLimit(r)
		l.Compacts = op == opCompactingLimit
		return l
	}
	if c := readUserCommand(op, r); c != nil {
		return c
	}
	return nil
}
