package load

import (
	"sync/atomic"
	"time"
)

// pacer schedules operations at a fixed rate. The schedule never shifts, so a late caller gets a time in the past.
type pacer struct {
	begin time.Time
	every float64 // nanoseconds between two operations
	n     atomic.Int64
}

func newPacer(rate float64, begin time.Time) *pacer {
	return &pacer{begin: begin, every: float64(time.Second) / rate}
}

// next returns the time at which the next operation is due.
func (p *pacer) next() time.Time {
	return p.begin.Add(time.Duration(float64(p.n.Add(1)-1) * p.every))
}
