package replica

import (
	"cmp"
	"context"
	"slices"
	"time"

	"paxos/internal/node"
	"paxos/paxos"
)

// pendingRead is a linearizable read on its way to the learner's loop.
type pendingRead struct {
	ticks    int        // its timeout
	answered chan error // receives one answer
}

// awaitSharedRead is like AwaitRead, but concurrent calls share one question to the loop.
func (s *service) awaitSharedRead(ctx context.Context, timeout time.Duration) error {
	p, _ := s.readPool.Get().(*pendingRead)
	if p == nil {
		p = &pendingRead{answered: make(chan error, 1)}
	}
	p.ticks = s.Settings.TicksUntil(timeout)
	s.reads.Add(ctx, timeout, 1, p)
	defer s.reads.CountWaking(-1)
	select {
	case err := <-p.answered:
		s.readPool.Put(p) // not on the other path, where the loop may still have it
		return err
	case <-ctx.Done():
		return s.ReadError(paxos.ReadIs{}, ctx.Err(), "")
	}
}

// appendReads appends one question for all reads of a turn that have the same timeout. Each of these reads was called
// before the question is asked, so the answer covers every command that the read must see.
func (s *service) appendReads(to []node.Question, list []*pendingRead) []node.Question {
	slices.SortFunc(list, func(a, b *pendingRead) int { return cmp.Compare(a.ticks, b.ticks) })
	for len(list) > 0 {
		n := 1
		for n < len(list) && list[n].ticks == list[0].ticks {
			n++
		}
		reads := slices.Clone(list[:n])
		list = list[n:]
		s.reads.CountUnanswered(len(reads))
		ask := paxos.AskRead{At: s.Clock(), Ticks: reads[0].ticks, Reads: len(reads)}
		to = append(to, node.Question{Envelope: s.Envelope(ask), Callback: func(e paxos.Envelope, err error) {
			s.reads.CountWaking(len(reads))
			s.reads.CountUnanswered(-len(reads))
			reply, _ := e.Message.(paxos.ReadIs)
			err = s.ReadError(reply, err, "")
			for _, p := range reads {
				p.answered <- err
			}
		}})
	}
	return to
}

// refuseReads fails the reads of a question that the loop did not take.
func refuseReads(q node.Question, err error) { q.Callback(paxos.Envelope{}, err) }
