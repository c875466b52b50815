package service

import (
	"paxos/internal/kv"
	"paxos/paxos"
)

// The history that quotas protect, and the distance between two samples of the revision, in milliseconds of log time.
const (
	protectedHistory = 60_000
	samplePeriod     = 2000
)

// lastMinute remembers the store's recent revisions. While prefixes have quotas, a learner does not compact the last
// minute unless it lacks room. The quotas slow their prefixes so that there is room.
type lastMinute struct{ samples []revisionSample }

type revisionSample struct {
	time     paxos.LogTime
	revision kv.Revision
}

// observe records the current revision, and returns one that is at least a minute old. During its first minute it
// returns the first revision of any store.
func (l *lastMinute) observe(now paxos.LogTime, revision kv.Revision) kv.Revision {
	if n := len(l.samples); n == 0 || now >= l.samples[n-1].time+samplePeriod {
		l.samples = append(l.samples, revisionSample{now, revision})
	}
	for len(l.samples) > 1 && l.samples[1].time+protectedHistory <= now {
		l.samples = l.samples[1:]
	}
	if l.samples[0].time+protectedHistory > now {
		return 1
	}
	return l.samples[0].revision
}
