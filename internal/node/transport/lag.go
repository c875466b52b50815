package transport

import (
	"io"
	"time"
)

// An acceptor answers no heartbeat while it syncs its journal, or while a heartbeat is stuck behind values on a link
// whose bandwidth has just dropped. Its stream still sees bytes arrive, and reports this lag to the roles at both ends,
// so that neither takes the other for dead. See paxos.Link.Lag.

// lagInterval is how long bytes may stay unanswered before a lagFrame is due, and the minimum time between two
// lagFrames.
const lagInterval = 50 * time.Millisecond

// lagReader reads the messages of a leader or candidate, and records each arrival of bytes in queue.
type lagReader struct {
	from  io.Reader
	queue *sendQueue
}

func (r lagReader) Read(b []byte) (int, error) {
	n, err := r.from.Read(b)
	if n > 0 && r.queue.recordArrival(time.Now()) {
		r.queue.flush()
	}
	return n, err
}

// recordArrival records that bytes have arrived. If the node has sent nothing for lagInterval since earlier bytes
// arrived, it queues a lagFrame and returns true.
func (q *sendQueue) recordArrival(now time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.unansweredSince.IsZero() {
		q.unansweredSince = now
	}
	if now.Sub(q.unansweredSince) < lagInterval || len(q.messages) >= maxQueued {
		return false
	}
	q.unansweredSince, q.laggedAt = now, now
	q.messages = append(q.messages, queuedMessage{frame: lagFrame})
	return true
}
