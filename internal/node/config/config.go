// Package config turns flags and PAXOS_… environment variables into validated
// settings of a node. A flag wins over the environment, the environment over
// the default; a wrong value is one sentence that says what is allowed.
//
// It starts nothing, and has no setting of a state machine. internal/store/storeconfig adds those of the store, and
// tests both packages through the flags of the programs.
package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"paxos/internal/base/tuning"
	"paxos/paxos"
)

// Settings configures one node. Each field is a flag; see Flags for units and defaults.
type Settings struct {
	Role paxos.RoleName
	ID   paxos.NodeID

	Listen          string
	Advertise       string
	MetricsListen   string
	Hosts           []string
	GossipListen    string
	GossipAdvertise string
	Join            []string
	Name            string
	GossipKeyFile   string
	TLS             TLS
	Insecure        bool
	Local           bool
	// OtherListeners are the addresses of the application's own ports that serve data, or "". They are not a flag.
	OtherListeners []string

	Acceptors []string
	Learners  []string
	Peers     []string

	Data        string
	LockWait    time.Duration
	AllowUnsafe bool
	HealAfter   time.Duration

	// These apply to acceptors.
	SegmentBytes     int64
	TruncateLearners int
	DiskLimit        int64

	// These apply to learners.
	SnapshotBytes int
	SnapshotSlots uint64
	RaiseAfter    time.Duration

	Tick           time.Duration
	Election       time.Duration
	Heartbeat      time.Duration
	Window         int
	MaxValueBytes  int
	RequestTimeout time.Duration
	MaxConnections int

	Tuning []string // the automatic tunings to enable; see internal/base/tuning

	LogLevel  string
	LogFormat string
}

// MaxValueLimit bounds MaxValueBytes: a value must fit into a message.
const MaxValueLimit = 4 << 20

const defaultDiskLimit = 4 << 30

// Flags declares the flags of a node of this role on set, with their defaults.
func Flags(set *pflag.FlagSet, role paxos.RoleName) *Settings {
	s := &Settings{Role: role}
	set.StringVar((*string)(&s.ID), "id", string(role)+"1", "this node's id, which must never change")
	set.StringVar(&s.Listen, "listen", fmt.Sprint("127.0.0.1:", portOf(role, clientPort)), "host:port for HTTP")
	set.StringVar(&s.Advertise, "advertise", "", "host:port that other nodes use for HTTP (default: --listen)")
	set.StringVar(&s.MetricsListen, "metrics-listen", "",
		"host:port for /metrics, /livez and /readyz of the whole process, without TLS (default: none)")
	set.StringSliceVar(&s.Hosts, "hosts", nil,
		"public names that the Host header may have over loopback, or with --insecure; comma separated; *: any")
	set.StringVar(&s.GossipListen, "gossip-listen", "", "host:port for gossip, TCP and UDP (default: --listen with port + 10000)")
	set.StringVar(&s.GossipAdvertise, "gossip-advertise", "",
		"host:port that other nodes use for gossip (default: --gossip-listen)")
	set.StringSliceVar(&s.Join, "join", nil,
		"gossip addresses to join (host:port or DNS name), comma separated; resolved every 10 s")
	set.StringVar(&s.Name, "cluster-name", "paxos", "gossip from a cluster with another name is ignored")
	FileVar(set, &s.GossipKeyFile, "gossip-key-file",
		"file with a base64 AES key (16, 24 or 32 bytes) on each line: the first encrypts gossip, all decrypt; "+
			"read again when it changes")
	s.TLS.flags(set)
	set.BoolVar(&s.Insecure, "insecure", false,
		"run although anybody who reaches a port may read and change all data")
	set.BoolVar(&s.Local, "local", false, "all nodes run on this host: notice failures sooner")
	set.StringSliceVar(&s.Acceptors, "acceptors", []string{"acceptor1", "acceptor2", "acceptor3"},
		"ids of the initial acceptors, which are contacted first; change members later with paxosctl member")
	set.StringSliceVar(&s.Learners, "learners", []string{"learner1", "learner2"},
		"ids of the initial learners")
	set.StringSliceVar(&s.Peers, "peers", nil, "fixed HTTP addresses, id=host:port; discovery finds the others")
	s.diskFlags(set)
	set.DurationVar(&s.Tick, "tick", 20*time.Millisecond, "time unit of all protocol timers; the same on all nodes")
	set.DurationVar(&s.Election, "election-timeout", 400*time.Millisecond,
		"how long a leader may be silent before it is replaced")
	set.DurationVar(&s.Heartbeat, "heartbeat", 50*time.Millisecond, "interval between the leader's heartbeats")
	set.IntVar(&s.Window, "window", 64, "slots that may be unchosen at once (1 to 1024); a slot carries many commands")
	set.IntVar(&s.MaxValueBytes, "max-value-bytes", 1<<20, "largest value in bytes, up to 4 MiB; the same on all nodes")
	set.DurationVar(&s.RequestTimeout, "request-timeout", 1500*time.Millisecond,
		"timeout of a request that does not set ?timeout=")
	set.IntVar(&s.MaxConnections, "max-connections", 20000,
		"limit of open HTTP connections; more wait, or are refused while users are logged in")
	set.StringSliceVar(&s.Tuning, "tuning", []string{"all"},
		"automatic tuning to the load: all, none, or some of "+strings.Join(tuning.Names, ", "))
	set.StringVar(&s.LogLevel, "log-level", "info", "debug, info, warn or error")
	set.StringVar(&s.LogFormat, "log-format", "auto", "text, json, or auto: text on a terminal")
	set.SortFlags = false
	UseSplitList(set)
	return s
}

// diskFlags declares the flags of the roles that have a disk.
func (s *Settings) diskFlags(set *pflag.FlagSet) {
	if !s.MayBe(paxos.AcceptorRole) && !s.MayBe(paxos.LearnerRole) {
		return
	}
	set.StringVar(&s.Data, "data", "", fmt.Sprintf("data directory of this %s, on a real disk (required)", s.Role))
	set.DurationVar(&s.LockWait, "lock-wait", 0,
		"how long to wait, up to 10m, for another process to release the data directory; 0: exit at once")
	set.BoolVar(&s.AllowUnsafe, "allow-unsafe-filesystem", false,
		"accept a data directory on tmpfs or overlayfs, where data can be lost")
	set.DurationVar(&s.HealAfter, "heal-after", time.Minute, "how long an acceptor's disk must be lost or damaged "+
		"before a new one takes its place; 0: only by paxosctl member replace")
	if s.MayBe(paxos.AcceptorRole) {
		set.Int64Var(&s.SegmentBytes, "segment-bytes", 16<<20, "size of a journal segment in bytes, a multiple of 512")
		set.IntVar(&s.TruncateLearners, "truncate-learners", 2, "how many learners' snapshots must cover a slot "+
			"before it is truncated (all learners, if the cluster has fewer); 0: never truncate")
		set.Int64Var(&s.DiskLimit, "disk-limit-bytes", defaultDiskLimit,
			"largest journal in bytes; only deletes are accepted "+
				"once the journal reaches 90 % of this, or free space falls below 256 MiB "+
				"(on a small disk, below 10 %)")
	}
	if s.MayBe(paxos.LearnerRole) {
		s.learnerFlags(set)
	}
}

func (s *Settings) learnerFlags(set *pflag.FlagSet) {
	// A learner takes a snapshot after this many bytes of log. For a large state, the interval grows to a quarter of
	// the state's size. With values on disk, a snapshot writes only the changes, so the interval begins at an eighth of
	// this setting. Package rsm computes the interval.
	set.IntVar(&s.SnapshotBytes, "snapshot-bytes", 256<<20, "bytes of log between two snapshots; rises to a "+
		"quarter of the state's size; an eighth of it with values on disk; the same on all learners")
	set.Uint64Var(&s.SnapshotSlots, "snapshot-slots", 100000,
		"most slots between two snapshots; the same on all learners")
	set.DurationVar(&s.RaiseAfter, "raise-after", 10*time.Minute, "how long all nodes must have run a newer release "+
		"before the cluster uses its formats, which rules out a downgrade; 0: only paxosctl version --raise")
}

// MayBe reports whether the settings are for this role. A machine's common settings have no role, and are for all.
func (s *Settings) MayBe(role paxos.RoleName) bool { return s.Role == role || s.Role == "" }

// HasDisk reports whether a node of this role has a data directory.
func (s *Settings) HasDisk() bool {
	return s.Role == paxos.AcceptorRole || s.Role == paxos.LearnerRole
}

// Check fills in the settings that follow from others, and returns an error for the first invalid one.
func (s *Settings) Check() error {
	if err := paxos.CheckNodeID(s.ID); err != nil {
		return fmt.Errorf("--id: %w", err)
	}
	if err := s.checkAddresses(); err != nil {
		return err
	}
	c := s.Seeds()
	if err := c.Check(); err != nil {
		return fmt.Errorf("--acceptors and --learners: %w", err)
	}
	if err := s.checkID(c); err != nil {
		return err
	}
	if s.HasDisk() && s.Data == "" {
		return fmt.Errorf("--data is required: the directory where this %s stores its state", s.Role)
	}
	if _, err := s.Addresses(); err != nil {
		return err
	}
	if err := s.checkRanges(); err != nil {
		return err
	}
	if err := s.checkDiskRanges(); err != nil {
		return err
	}
	return s.checkTLS()
}

// checkID checks that the node's id is not listed for another role, because nodes recognise acceptors and learners by
// id alone. An acceptor or learner that is in neither list waits to be added.
func (s *Settings) checkID(c paxos.Seeds) error {
	isAcceptor, isLearner := c.IsAcceptor(s.ID), slices.Contains(c.Learners, s.ID)
	switch {
	case strings.HasPrefix(string(s.ID), paxos.LocalPrefix):
		return fmt.Errorf("--id: %s begins with %s, which is reserved for HTTP callers", s.ID, paxos.LocalPrefix)
	case s.Role != paxos.AcceptorRole && isAcceptor:
		return fmt.Errorf("--id: %s is in --acceptors, but this node is a %s", s.ID, s.Role)
	case s.Role != paxos.LearnerRole && isLearner:
		return fmt.Errorf("--id: %s is in --learners, but this node is a %s", s.ID, s.Role)
	}
	return nil
}

func (s *Settings) checkRanges() error {
	switch {
	case s.Tick < time.Millisecond || s.Tick > time.Second:
		return fmt.Errorf("--tick: %v is not between 1ms and 1s", s.Tick)
	case s.Heartbeat < s.Tick:
		return fmt.Errorf("--heartbeat: %v is shorter than --tick %v", s.Heartbeat, s.Tick)
	case s.Election < heartbeatsPerTimeout*s.Heartbeat:
		return fmt.Errorf("--election-timeout: %v is shorter than four heartbeats of %v", s.Election, s.Heartbeat)
	case s.Window < 1 || s.Window > 1024:
		return fmt.Errorf("--window: %d is not between 1 and 1024", s.Window)
	case s.MaxValueBytes < 1 || s.MaxValueBytes > MaxValueLimit:
		return fmt.Errorf("--max-value-bytes: %d is not between 1 and %d", s.MaxValueBytes, MaxValueLimit)
	case s.RequestTimeout < 10*time.Millisecond || s.RequestTimeout > time.Hour:
		return fmt.Errorf("--request-timeout: %v is not between 10ms and 1h", s.RequestTimeout)
	case s.MaxConnections < 16:
		return fmt.Errorf("--max-connections: %d is less than 16", s.MaxConnections)
	case tuning.Check(s.Tuning) != nil:
		return fmt.Errorf("--tuning: %w", tuning.Check(s.Tuning))
	case !slices.Contains([]string{"debug", "info", "warn", "error"}, s.LogLevel):
		return fmt.Errorf("--log-level: %q is not one of debug, info, warn, error", s.LogLevel)
	case !slices.Contains([]string{"auto", "text", "json"}, s.LogFormat):
		return fmt.Errorf("--log-format: %q is not one of auto, text, json", s.LogFormat)
	}
	return nil
}

// These bound a learner's settings.
const (
	minSnapshotBytes = 1 << 10
	maxSnapshotBytes = 1 << 40
	maxSnapshotSlots = 1 << 40
	maxRaiseAfter    = 365 * 24 * time.Hour
)

func (s *Settings) checkDiskRanges() error {
	switch acceptor, learner := s.Role == paxos.AcceptorRole, s.Role == paxos.LearnerRole; {
	case acceptor && (s.SegmentBytes < 2048 || s.SegmentBytes > 1<<30 || s.SegmentBytes%512 != 0):
		return fmt.Errorf("--segment-bytes: %d is not a multiple of 512 from 2048 to %d", s.SegmentBytes, 1<<30)
	case acceptor && s.TruncateLearners < 0:
		return fmt.Errorf("--truncate-learners: %d is negative; 0 turns truncation off", s.TruncateLearners)
	case acceptor && s.DiskLimit != 0 && s.DiskLimit < 4*s.SegmentBytes:
		// A journal always has a segment in use and one prepared.
		return fmt.Errorf("--disk-limit-bytes: %d is neither 0 nor at least four segments of %d bytes", s.DiskLimit, s.SegmentBytes)
	case learner && (s.SnapshotBytes < minSnapshotBytes || s.SnapshotBytes > maxSnapshotBytes):
		return fmt.Errorf("--snapshot-bytes: %d is not between %d and %d", s.SnapshotBytes, minSnapshotBytes,
			int64(maxSnapshotBytes))
	case learner && (s.SnapshotSlots < 1 || s.SnapshotSlots > maxSnapshotSlots):
		return fmt.Errorf("--snapshot-slots: %d is not between 1 and %d", s.SnapshotSlots, int64(maxSnapshotSlots))
	case s.LockWait < 0 || s.LockWait > 10*time.Minute:
		return fmt.Errorf("--lock-wait: %v is not between 0 and 10m", s.LockWait)
	case learner && (s.RaiseAfter < 0 || s.RaiseAfter > maxRaiseAfter):
		return fmt.Errorf("--raise-after: %v is not between 0 and %v", s.RaiseAfter, maxRaiseAfter)
	case s.HealAfter != 0 && (s.HealAfter < time.Second || s.HealAfter > 24*time.Hour):
		return fmt.Errorf("--heal-after: %v is neither 0 nor between 1s and 24h", s.HealAfter)
	}
	return nil
}

// Seeds returns the acceptors and learners that the operator has named.
func (s *Settings) Seeds() paxos.Seeds {
	return paxos.Seeds{Acceptors: ids(s.Acceptors), Learners: ids(s.Learners)}
}

func ids(names []string) []paxos.NodeID {
	list := make([]paxos.NodeID, len(names))
	for i, n := range names {
		list[i] = paxos.NodeID(n)
	}
	return list
}

// Addresses returns the fixed addresses of --peers.
func (s *Settings) Addresses() (map[paxos.NodeID]string, error) {
	fixed := map[paxos.NodeID]string{}
	for _, p := range s.Peers {
		id, address, ok := strings.Cut(p, "=")
		if !ok {
			return nil, fmt.Errorf("--peers: %q is not id=host:port", p)
		}
		if err := paxos.CheckNodeID(paxos.NodeID(id)); err != nil {
			return nil, fmt.Errorf("--peers: %w", err)
		}
		address = NormalizeAddress(address, "")
		host, _, err := HostPort("--peers", address)
		if err == nil {
			err = checkNoZone("--peers", host)
		}
		if err != nil {
			return nil, err
		}
		if _, twice := fixed[paxos.NodeID(id)]; twice {
			return nil, fmt.Errorf("--peers: %s is named twice", id)
		}
		fixed[paxos.NodeID(id)] = address
	}
	return fixed, nil
}

// Ticks converts a duration to ticks, and returns at least 1.
func (s *Settings) Ticks(d time.Duration) int { return max(1, int(d/s.Tick)) }

// TicksUntil returns the number of ticks after which a duration that begins now has certainly passed. It adds one tick,
// because the next tick may come at once.
func (s *Settings) TicksUntil(d time.Duration) int { return 1 + int((d+s.Tick-1)/s.Tick) }
