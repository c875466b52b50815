package ctl

import (
	"maps"
	"slices"
	"time"

	"paxos/paxos"
)

// certificateRows names the nodes whose certificates end soon, in one row for each day.
func (e *explanation) certificateRows(row func(...any), now time.Time) {
	byDay := map[string][]paxos.NodeID{}
	for _, x := range slices.Concat(e.Proposers, e.Acceptors, e.Learners, e.Clients) {
		if x.Health == nil || x.Health.CertificateEnds.IsZero() || x.Health.CertificateEnds.Sub(now) > endsSoon {
			continue
		}
		day := x.Health.CertificateEnds.UTC().Format(time.DateOnly)
		byDay[day] = append(byDay[day], x.ID)
	}
	for _, day := range slices.Sorted(maps.Keys(byDay)) {
		row("certificates: " + day + " is the last day for " + joined(byDay[day]) +
			"; see paxosctl certs renew --help")
	}
}
