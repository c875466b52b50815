package streams

import (
	"time"

	"paxos/internal/wire"
)

// withReads is a Handler that passes a stream's reads to one handler, and all its other requests to another.
type withReads struct{ reads, others Handler }

func (w withReads) Take(kind wire.Kind, content []byte) error {
	if kind == wire.KindRead {
		return w.reads.Take(kind, content)
	}
	return w.others.Take(kind, content)
}

func (w withReads) Flush() {
	w.others.Flush()
	w.reads.Flush()
}

func (w withReads) Answer(out *Output) {
	w.others.Answer(out)
	w.reads.Answer(out)
}

func (w withReads) Overdue(now time.Time) {
	w.others.Overdue(now)
	w.reads.Overdue(now)
}
