package sim

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"paxos/paxos"
)

// Scenario holds everything that a run of the simulator, a World, depends on. Times are in simulated microseconds,
// unless their names say ticks. A run has two phases: see Safety and Healing.
type Scenario struct {
	Seed uint64 `json:"seed"`

	Acceptors int `json:"acceptors"`
	Proposers int `json:"proposers"`
	Learners  int `json:"learners"`
	Clients   int `json:"clients"`
	Users     int `json:"users"`
	// Doomed is how many acceptors may lose their disks permanently. A quorum always remains.
	Doomed int `json:"doomed"`

	ElectionTicks  int    `json:"election_ticks"`
	HeartbeatTicks int    `json:"heartbeat_ticks"`
	Window         int    `json:"window"`
	Batch          int    `json:"batch"`
	PageBytes      int    `json:"page_bytes"`
	SnapshotSlots  uint64 `json:"snapshot_slots"`
	SegmentBytes   int64  `json:"segment_bytes"`
	ChunkBytes     int    `json:"chunk_bytes"` // of snapshots
	LogBytes       int    `json:"log_bytes"`   // of the log that learners keep for others
	// FinishTicks is the interval of a learner's Finish messages; 0 stands for 5. An even one falls on the learner's
	// pulls, as in the product.
	FinishTicks int `json:"finish_ticks,omitempty"`
	// InterimTicks is how long a learner leaves an applied slot unsaved. 0 stands for a time that is longer than the
	// run.
	InterimTicks int `json:"interim_ticks,omitempty"`
	// DiskLimit is the journal size above which an acceptor accepts only commands that free space. It applies in the
	// first phase. 0 means no limit.
	DiskLimit int64 `json:"disk_limit,omitempty"`
	// Bulk is how many bytes of padding a value has, besides its unique text.
	Bulk int `json:"bulk"`

	Network Network `json:"network"`
	// SyncLeast and SyncMost are the minimum and maximum time that a disk takes to sync.
	SyncLeast int64 `json:"sync_least"`
	SyncMost  int64 `json:"sync_most"`
	// Drift is the maximum percentage by which clocks run fast or slow.
	Drift int `json:"drift"`
	// Think is the maximum time that a user waits between two calls.
	Think int64 `json:"think"`
	// MaxAge makes every second read a bounded read with this maximum age, by the learner's clock. With 0, all reads
	// are linearizable.
	MaxAge int64 `json:"max_age,omitempty"`
	// Restored makes the cluster begin from the state of another cluster.
	Restored bool `json:"restored,omitempty"`
	// OldBackup gives that state paxos.FirstVersion, unless the cluster is recovered.
	OldBackup bool `json:"old_backup,omitempty"`
	// Members, unless nil, makes the members change.
	Members *Members `json:"members,omitempty"`
	// Machines groups the i-th nodes of all roles into one machine. OldVolume ends the run by rolling one machine's
	// disks back to an old copy.
	Machines  bool `json:"machines,omitempty"`
	OldVolume bool `json:"old_volume,omitempty"`
	// Readers are further users who only read, all at the first machine, so that its queries overlap.
	Readers int `json:"readers,omitempty"`
	// UpgradeAt, unless 0, is the time of the upgrade. Until then, some nodes may understand only the previous version.
	UpgradeAt int64 `json:"upgrade_at,omitempty"`
	// Packs, unless nil, moves the values to disk.
	Packs *Packs `json:"packs,omitempty"`
	// Quotas makes the users set quotas, and run into them.
	Quotas bool `json:"quotas,omitempty"`
	// Safety is the length of the first phase, in which faults occur and only safety is checked. Healing is the time
	// limit of the second phase, in which a quorum is repaired and must make progress. It is in election timeouts. If
	// Healing is 0, the run ends after the first phase.
	Safety  int64 `json:"safety"`
	Healing int   `json:"healing"`

	Faults []Fault `json:"faults"`
	// Program, if not nil, replaces the store.
	Program *Program `json:"-"`
}

// Network describes how messages travel. Least and Most bound the normal delay. Lost, Twice and Late are the
// probabilities of loss, duplication, and an extra delay of up to LateMost. Probabilities are in millionths.
type Network struct {
	Least    int64 `json:"least"`
	Most     int64 `json:"most"`
	Lost     int   `json:"lost"`
	Twice    int   `json:"twice"`
	Late     int   `json:"late"`
	LateMost int64 `json:"late_most"`
	// Deaf is the additional probability that a learner misses an acceptor's message.
	Deaf int `json:"deaf"`
	// Gone is the probability that an acceptor or a client service notices the closed port of an ended proposer. Unless
	// it is 0, some also get false reports about running proposers.
	Gone int `json:"gone"`
	// Bandwidth is how many bytes of values each link carries per second.
	Bandwidth int64 `json:"bandwidth"`
}

const (
	// tick is the time between two ticks of a true clock.
	tick = 100 * 1000
	// tickMillis is tick in milliseconds.
	tickMillis = tick / 1000
	second     = int64(time.Second / time.Microsecond)
	million    = 1_000_000
)

// drawNodes returns a random scenario with separate nodes, not machines, whose members never change. The other kinds of
// scenarios build on it.
func drawNodes(seed uint64) Scenario {
	d := rand.New(rand.NewPCG(seed, 0x5ca1ab1e))
	s := Scenario{
		Seed: seed, Acceptors: oneOf(d, 3, 3, 3, 3, 5, 5, 1), Proposers: 1 + d.IntN(4), Learners: oneOf(d, 2, 2, 3, 3, 1), Clients: 1 + d.IntN(2), Users: 1 + d.IntN(6),
		ElectionTicks: 5 + d.IntN(6), HeartbeatTicks: 1 + d.IntN(2), Window: oneOf(d, 1, 2, 8, 64), Batch: oneOf(d, 1, 4, 64),
		PageBytes: oneOf(d, 100, 600, 1<<20), SnapshotSlots: uint64(oneOf(d, 7, 15, 40, 1000)), SegmentBytes: int64(oneOf(d, 2048, 4096, 16384)), ChunkBytes: oneOf(d, 200, 1000, 8000),
		LogBytes: oneOf(d, 1<<12, 1<<18, 1<<18), Bulk: oneOf(d, 0, 0, 0, 0, 0, 0, 0, 1500),
		SyncLeast: 100, SyncMost: int64(oneOf(d, 500, 10_000, 150_000)), Drift: oneOf(d, 0, 5, 30), Think: int64(oneOf(d, 60_000, 250_000, 800_000)),
		Safety: (20 + d.Int64N(30)) * second, Healing: healingTimeouts,
	}
	if d.IntN(2) == 0 {
		s.Doomed = (s.Acceptors - 1) / 2
	}
	n := &s.Network
	n.Least = 100 + d.Int64N(2000)
	n.Most = n.Least + int64(oneOf(d, 500, 5_000, 50_000))
	if d.IntN(2) == 0 {
		n.Lost = oneOf(d, 1_000, 20_000, 150_000)
	}
	if d.IntN(2) == 0 {
		n.Twice = oneOf(d, 5_000, 50_000, 200_000)
	}
	if d.IntN(2) == 0 {
		n.Late, n.LateMost = oneOf(d, 2_000, 20_000, 100_000, 400_000), int64(s.ElectionTicks)*tick*int64(1+d.IntN(10))
	}
	if d.IntN(8) == 0 {
		n.Deaf = oneOf(d, 300_000, 600_000)
	}
	s.drawFaults(d)
	if d.IntN(3) > 0 {
		n.Gone = oneOf(d, 300_000, 900_000, million)
	}
	s.drawDeafLearners()
	s.drawDiskLimit()
	if s.DiskLimit == 0 { // a small disk has no room for the enlarged values
		s.Bulk *= checksumFactor
	}
	s.drawBandwidth()
	s.drawMaxAge()
	s.drawRestored()
	return s
}

// drawDeafLearners makes the learners of every twelfth world miss most votes, while many messages are late or come
// twice. A learner asks the leader to finish a chosen slot only after its pulls have failed, which is rare otherwise.
func (s *Scenario) drawDeafLearners() {
	if d, n := rand.New(rand.NewPCG(s.Seed, 0xdeaf)), &s.Network; d.IntN(12) == 0 {
		n.Deaf, n.Twice = oneOf(d, 850_000, 950_000), 200_000
		n.Late, n.LateMost = 400_000, s.electionTimeout()*int64(4+d.IntN(7))
	}
}

// checksumFactor multiplies Bulk, so that padded values are large enough for their digests to use checksums.
const checksumFactor = 3

// drawDiskLimit gives every sixth world small disks. It has its own random source, so that it does not change the
// seed's other choices.
func (s *Scenario) drawDiskLimit() {
	if d := rand.New(rand.NewPCG(s.Seed, 0xd15c)); d.IntN(6) == 0 {
		s.DiskLimit = s.SegmentBytes * int64(6+d.IntN(6))
	}
}

// healingTimeouts is the time limit of the second phase, in election timeouts. The longest random wait after many
// failed elections is 16 timeouts (proposer/election.go).
const healingTimeouts = 60

func oneOf(d *rand.Rand, list ...int) int { return list[d.IntN(len(list))] }

// Seeds returns the cluster's seed nodes. They have nothing to do with the random Seed.
func (s *Scenario) Seeds() paxos.Seeds {
	return paxos.Seeds{
		Acceptors: s.ids(paxos.AcceptorRole, s.Acceptors),
		Learners:  s.ids(paxos.LearnerRole, s.Learners),
	}
}

// electionTimeout returns the election timeout on a true clock.
func (s *Scenario) electionTimeout() int64 { return int64(s.ElectionTicks) * tick }

// Parse reads a scenario in its JSON form. It rejects unknown fields and invalid values.
func Parse(text []byte) (s Scenario, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&s); err != nil {
		return s, fmt.Errorf("this is not a scenario: %w", err)
	}
	least := min(s.Acceptors, s.Proposers, s.Learners, s.Clients, s.Users, s.ElectionTicks, s.HeartbeatTicks, s.Window, s.Batch, s.PageBytes, s.ChunkBytes, s.LogBytes)
	if least < 1 || s.Network.Bandwidth < 1 || s.UpgradeAt < 0 || s.FinishTicks < 0 ||
		s.Network.Most < s.Network.Least || s.SyncMost < s.SyncLeast || s.Think < 1 || s.Safety < 1 {
		return s, errors.New("this is not a scenario: every kind of node, and every time and size, must be positive")
	}
	if err := s.checkShape(); err != nil {
		return s, fmt.Errorf("this is not a scenario: %w", err)
	}
	return s, nil
}

// drawMaxAge enables bounded reads in half of the scenarios. It has its own random source, so that it does not change
// the seed's other choices.
func (s *Scenario) drawMaxAge() {
	if d := rand.New(rand.NewPCG(s.Seed, 0xa9e)); d.IntN(2) == 0 {
		s.MaxAge = int64(oneOf(d, 100, 1000, 10_000)) * 1000
	}
}
