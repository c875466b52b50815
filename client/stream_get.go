package client

import (
	"encoding/json"
	"errors"
	"strconv"
	"time"

	"paxos/client/api"
	"paxos/internal/base/codec"
	"paxos/internal/base/silence"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/wire"
	"paxos/internal/wire/calls"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// keyRead is a Get in the form for streams.
type keyRead struct {
	key       string
	opts      []ReadOption
	freshness wire.Consistency
	// seen is the slot of the session token, for a read with the consistency "session".
	seen paxos.Slot
}

var freshnessNames = [...]string{wire.Linearizable: "linearizable", wire.AfterSession: "session", wire.Stale: "stale"}

// keyReadOf converts a Get to its form for streams. It returns nil if a stream cannot express the options.
func (c *Client) keyReadOf(key string, opts []ReadOption) *keyRead {
	var wanted Consistency
	for _, o := range opts {
		var ok bool
		if wanted, ok = o.(Consistency); !ok {
			return nil
		}
	}
	r := &keyRead{key: key, opts: opts}
	switch wanted.name {
	case "", "linearizable":
	case "stale":
		r.freshness = wire.Stale
	case "session":
		r.freshness = wire.AfterSession
		if token := wanted.tokenAt(c); token != "" {
			seen, err := strconv.ParseUint(token, 16, 64)
			if r.seen = paxos.Slot(seen); err != nil || token != sessionToken(r.seen) {
				return nil // by HTTP, the service explains the refusal
			}
		}
	default:
		return nil
	}
	return r
}

func sessionToken(slot paxos.Slot) string {
	return string(codec.AppendHex(make([]byte, 0, 16), uint64(slot)))
}

// tryGet sends one attempt of a read over a stream, and stores the answer in got. next reports whether the caller may
// try another address. If taken is false, the stream has not served the read, and the caller must use HTTP.
func tryGet(b timeBudget, s *calls.Stream, req *request, got *Got) (next bool, err error, taken bool) {
	if !s.TakesReads || len(req.get.key)+frameMargin > wire.MaxFrameBytes {
		return false, nil, false
	}
	x := spareCall(s.Address)
	defer x.free(s.Address)
	x.budget, x.get = b, req.get
	x.Now, x.Deadline, x.Bytes = b.now, b.deadline, len(req.get.key)
	base := s.Address.Base
	if err = s.Do(b.ctx, &x.Call, x); errors.Is(err, calls.ErrNotAccepting) {
		return false, nil, false
	} else if err != nil {
		return true, httpcall.NewError(ErrUnavailable, silence.Describe(base, time.Since(b.now), err)), true
	}
	switch x.Kind {
	case wire.KindFound:
		err = req.get.decode(x.Answer, got)
	case wire.KindRefused:
		var problem *Problem
		if problem, err = readRefusal(x.Answer); err == nil {
			next, err = req.refusalError(problem)
			return next, err, true
		}
	default: // the service has declined the read
		return false, nil, false
	}
	if err != nil {
		next, err = req.unreadableAnswerError(base, err)
	}
	return next, err, true
}

func readRefusal(frame []byte) (*Problem, error) {
	_, text, err := wire.DecodeRefused(frame)
	if err != nil {
		return nil, err
	}
	problem := new(Problem)
	return problem, json.Unmarshal(text, problem)
}

func (r *keyRead) decode(frame []byte, got *Got) error {
	f, err := wire.DecodeFound(frame)
	if err != nil {
		return err
	}
	got.KV = kvjson.KeyToJSON(kv.KeyValue{Key: r.key, Value: f.Value, Create: kv.Revision(f.Create),
		Mod: kv.Revision(f.Mod), Version: f.Version, Lease: kv.LeaseID(f.Lease)}, false)
	got.Freshness = api.Freshness{Revision: paxos.Number(f.Revision), Applied: f.Applied, NotCaughtUp: f.Age < 0,
		Consistency: freshnessNames[r.freshness], Learner: f.Learner, SessionToken: sessionToken(f.Applied - 1)}
	if !got.NotCaughtUp {
		got.Age = new(f.Age)
	}
	return nil
}
