package observe

import (
	"bytes"
	"context"
	"strconv"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// The pauses between two diagnoses (as paxosctl explain makes them), and between two samples of rates and latencies.
const (
	examineEvery = time.Second
	sampleEvery  = 2 * time.Second
)

// collectDiagnoses adds diagnoses and samples to the feed until ctx ends.
func (g *collector) collectDiagnoses(ctx context.Context) {
	var before totals
	for ctx.Err() == nil {
		e := diagnose.Explain(g.status(ctx), g.Platform)
		var samples []Sample
		if time.Since(before.at) >= sampleEvery {
			now := g.totals(ctx)
			if before.nodes != nil {
				samples = []Sample{now.since(before)}
			}
			before = now
		}
		g.mu.Lock()
		g.pending.Diagnosis, g.pending.Samples = &e, append(g.pending.Samples, samples...)
		g.mu.Unlock()
		sleep.For(ctx, examineEvery)
	}
}

// status asks all nodes for their health.
func (s *Source) status(ctx context.Context) diagnose.Status {
	ask := func(t diagnose.Target) diagnose.NodeStatus {
		if state := s.processState(t.ID); state != "" {
			return diagnose.NodeStatus{Target: t, Problem: state}
		}
		var h api.Health
		err := s.getJSON(ctx, t, "/health", &h)
		return diagnose.StatusOf(t, h, err)
	}
	return diagnose.ExamineCurrent(s.Targets(), func(nodes []diagnose.Target) diagnose.Status {
		return diagnose.Examine(nodes, ask)
	})
}

// histograms are the metrics from which samples are made, in the order of the constants below.
var histograms = [...]string{"paxos_slot_commands", "paxos_phase2_seconds", "paxos_journal_sync_seconds",
	"paxos_quorum_read_seconds"}

const (
	slotCommands = iota
	phase2Seconds
	syncSeconds
	readSeconds
)

// histogramSums has the sum and the count of each of the histograms.
type histogramSums [len(histograms)]struct{ sum, count float64 }

// totals are the sums of all nodes at one time.
type totals struct {
	at    time.Time
	nodes map[paxos.NodeID]histogramSums
}

func (s *Source) totals(ctx context.Context) totals {
	ctx, cancel := context.WithTimeout(ctx, quickTimeout)
	defer cancel()
	now := totals{at: time.Now(), nodes: map[paxos.NodeID]histogramSums{}}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, t := range s.Targets() {
		if t.Role == paxos.ClientRole {
			continue
		}
		asking.Go(func() {
			if text, err := s.Get(ctx, t, "/metrics"); err == nil {
				mu.Lock()
				defer mu.Unlock()
				now.nodes[t.ID] = parseSums(text)
			}
		})
	}
	asking.Wait()
	return now
}

// parseSums finds the histograms in Prometheus' text format. Each has a single series.
func parseSums(text []byte) (found histogramSums) {
	value := func(name string) float64 {
		_, rest, _ := bytes.Cut(text, []byte("\n"+name))
		line, _, _ := bytes.Cut(rest, []byte("\n"))
		n, _ := strconv.ParseFloat(string(line[bytes.LastIndexByte(line, ' ')+1:]), 64) // 0 if the metric is missing
		return n
	}
	for i, name := range histograms {
		found[i].sum, found[i].count = value(name+"_sum"), value(name+"_count")
	}
	return found
}

// since returns the sample between two totals. It leaves out nodes that were silent or have restarted.
func (t totals) since(before totals) Sample {
	var delta histogramSums
	for id, now := range t.nodes {
		old, known := before.nodes[id]
		for i := range now {
			if known && now[i].count > old[i].count && now[i].sum >= old[i].sum {
				delta[i].sum += now[i].sum - old[i].sum
				delta[i].count += now[i].count - old[i].count
			}
		}
	}
	meanMillis := func(i int) *float64 {
		if delta[i].count == 0 {
			return nil
		}
		return new(1000 * delta[i].sum / delta[i].count)
	}
	seconds := t.at.Sub(before.at).Seconds()
	return Sample{
		Time:     t.at.UnixMilli(),
		Commands: delta[slotCommands].sum / seconds,
		Slots:    delta[slotCommands].count / seconds,
		Reads:    delta[readSeconds].count / seconds,
		Choose:   meanMillis(phase2Seconds),
		Sync:     meanMillis(syncSeconds),
		Read:     meanMillis(readSeconds),
	}
}
