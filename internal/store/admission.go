package store

import (
	"cmp"
	"errors"
	"io"
	"strings"
	"sync/atomic"

	"paxos/internal/base/tuning"
	"paxos/internal/node/config"
	"paxos/kv"
	"paxos/paxos"
)

// How large things may be. What is let into the log must fit into every message
// that tells of it, or it would be chosen and never learned:
//
//   - a command: the largest value (config.MaxValueLimit, 4 MiB) and less than
//     1 MiB beside it, which is what transactions have room for;
//   - a slot's value, and so a Propose, Accept or page of a service: one such
//     command, or about 1 MiB of smaller ones;
//   - a page of Promise, Learn, Voted or Chosen: one such value, or 1 MiB of
//     smaller ones, each with its slot, ballot and digest; of no-ops, which
//     have only these, about 10 MiB;
//   - an Accept by hand: acceptLimit, the largest of all.
//
// A frame of a stream may have twice that (transport.MaxFrameBytes), and nothing comes near it.
const (
	acceptLimit    = 16 << 20
	postedCommands = 4096    // of a Propose by POST
	postedMargin   = 1 << 20 // of a Propose by POST, besides one value

	// bodyMargin is what a command's body may have besides one value: names, or the rest of a
	// transaction.
	bodyMargin = postedMargin - 1024
)

// admission is what is let into the log.
type admission struct {
	limits kv.Limits
}

// Admit keeps out of the log what the state machine cannot read, and what is
// too large. The loop asks it about what comes from outside, over a stream or
// by POST. Commands without a session are for learners alone, who propose them
// over their streams; known gives the configuration that lists them.
func Admit(s *config.Settings, known func() *paxos.Configuration) func(paxos.Envelope) error {
	a := admission{LimitsOf(s)}
	a.limits.AnyKeys = true // a client service sends such keys only when the cluster's version allows them
	return func(e paxos.Envelope) error {
		byHand := strings.HasPrefix(string(e.From), paxos.LocalPrefix)
		switch m := e.Message.(type) {
		case paxos.Propose:
			if byHand && len(m.Commands) > postedCommands {
				return kv.Oversize("%d commands, at most %d are allowed in one request", len(m.Commands),
					postedCommands)
			}
			most := a.limits.ValueBytes + postedMargin
			if n := (paxos.Value{Commands: m.Commands}).Size(); byHand && n > most {
				return kv.Oversize("the commands have %d bytes in all, at most %d are allowed in one request", n, most)
			}
			c := known()
			return a.commands(m.Commands, c != nil && c.ListsLearner(e.From))
		case paxos.Accept:
			return a.accept(m, byHand)
		case paxos.Configured:
			return refuseIf(byHand)
		case paxos.Surveyed:
			return refuseIf(byHand && m.Configuration != nil)
		}
		return nil
	}
}

// refuseIf refuses a configuration that was written by hand: a node takes any newer one for one of the log.
func refuseIf(forged bool) error {
	if forged {
		return errors.New("only nodes may send configurations; POST /members at a learner changes the members")
	}
	return nil
}

func (a admission) commands(commands []paxos.Command, mayLackSession bool) error {
	for _, c := range commands {
		if _, err := CheckCommand(c, a.limits); err != nil {
			return err
		}
		if c.Session == 0 && !mayLackSession {
			return errors.New("a command without a session; only learners may send one, over their streams")
		}
	}
	return nil
}

// accept checks the commands of an Accept by hand; a leader has checked its own. A person may have to adopt a learner's
// command, so acceptor.Trial decides about commands without a session.
func (a admission) accept(m paxos.Accept, byHand bool) error {
	n := 0
	for _, p := range m.Proposals {
		n += p.Value.Size()
	}
	if n > acceptLimit {
		return kv.Oversize("the proposals have %d bytes in all, at most %d are allowed", n, acceptLimit)
	}
	for _, p := range m.Proposals {
		if !byHand {
			break
		}
		if err := cmp.Or(refuseIf(p.Value.Began != 0), a.commands(p.Value.Commands, true)); err != nil {
			return err
		}
	}
	return nil
}

const (
	// MostBodyBytes bounds the bodies of all requests that a node holds at a time. The largest body fits, and decoding
	// takes about four times as much.
	MostBodyBytes = 48 << 20
	// SmallBodyBytes of each body are free, so that large requests do not keep small ones out.
	SmallBodyBytes = 16 << 10
)

// sharedBodyBytes bounds the bodies of concurrent requests: a process with little memory takes fewer at a time.
func sharedBodyBytes() int64 { return cmp.Or(tuning.Memory()/16, MostBodyBytes) }

// ErrBodies refuses a request while the bodies of others take all the room.
var ErrBodies = failed(Overloaded, "large requests in progress have reached this node's memory limit",
	"nothing was changed; try again in a second, or ask another client service")

// BodyBudget counts the bytes of the request bodies that a node holds, in all of its APIs. The zero value is ready.
type BodyBudget struct{ held atomic.Int64 }

// Reservation is one request's part of a BodyBudget. It counts bytes as they arrive, so a sender who only announces a
// body takes no room. Only one goroutine may use it.
type Reservation struct {
	budget *BodyBudget
	bytes  int64
}

// Reserve returns an empty reservation, which the caller must release.
func (b *BodyBudget) Reserve() *Reservation { return &Reservation{budget: b} }

func (r *Reservation) charged() int64 { return max(r.bytes-SmallBodyBytes, 0) }

// Add counts n more bytes. If they do not fit, it releases the reservation and returns ErrBodies.
func (r *Reservation) Add(n int) error {
	before := r.charged()
	r.bytes += int64(n)
	more := r.charged() - before
	if more == 0 {
		return nil
	}
	held := r.budget.held.Add(more)
	if alone := held == r.charged(); held > MostBodyBytes || !alone && held > sharedBodyBytes() {
		r.Release()
		return ErrBodies
	}
	return nil
}

// Release returns all bytes to the budget. The reservation can be used again.
func (r *Reservation) Release() {
	if n := r.charged(); n > 0 {
		r.budget.held.Add(-n)
	}
	r.bytes = 0
}

// Reader returns a reader that adds what it reads from in.
func (r *Reservation) Reader(in io.Reader) io.Reader { return reservingReader{r, in} }

type reservingReader struct {
	*Reservation
	in io.Reader
}

func (r reservingReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	if full := r.Add(n); full != nil {
		return 0, full
	}
	return n, err
}
