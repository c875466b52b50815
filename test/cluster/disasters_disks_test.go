//go:build full

package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// disturbEachDisk restarts or cuts off one host after another, and writes during and after each outage. So each host's
// journal misses some slots. It is a step of the disaster scenario in disasters_test.go.
func (d *disaster) disturbEachDisk() {
	hosts := paxos.Union(d.cluster.With(paxos.AcceptorRole), d.cluster.With(paxos.LearnerRole))
	write := func() { d.slots = append(d.slots, d.putNumbered(len(d.slots), len(d.slots)+1)...) }
	for _, i := range d.rng.Perm(len(hosts)) {
		h := hosts[i]
		[]func(){h.Stop, h.Kill, h.PowerOff, func() { d.cluster.Isolate(h) }}[d.rng.IntN(4)]()
		d.cluster.Sleep(testcluster.SettleTime)
		write()
		d.cluster.Heal()
		d.start()
		d.cluster.AwaitReady()
		write()
	}
}

// wantEachDiskCurrent verifies each machine's and each learner's disk on its own, as a power cut would leave it. The
// disk must have every write that the node had applied a minute before.
func (d *disaster) wantEachDiskCurrent() {
	hosts := d.cluster.With(paxos.LearnerRole)
	for _, h := range hosts {
		d.cluster.Await("the last write at "+h.Name, func() error {
			return h.Do(paxos.LearnerRole, "GET /kv/"+numberedKey(len(d.slots)-1), "").Err()
		})
	}
	d.cluster.Sleep(time.Minute)
	for _, h := range hosts {
		disk := h.CopyDisk()
		disk.Crash(memfs.Lose)
		var got struct {
			Slot paxos.Slot
			Keys int
		}
		out := d.mustCtl("backup verify --output json " + d.exportDisk(h, disk))
		d.must(json.NewDecoder(strings.NewReader(out[strings.Index(out, "{"):])).Decode(&got))
		if last := slices.Max(d.slots); got.Slot < last || got.Keys != len(d.slots) {
			d.t.Fatalf("%s had applied %d keys up to slot %d, and its disk has %+v", h, len(d.slots), last, got)
		}
	}
}
