// Package storeconfig has the settings of the key-value store and its front ends, and adds them to the flags of a node.
//
// It does not parse flags and variables: internal/node/config does that, and knows nothing of the store.
package storeconfig

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"paxos/internal/base/network"
	"paxos/internal/base/tuning"
	"paxos/internal/node/config"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// The values of --values.
const (
	ValuesAuto     = "auto"
	ValuesOnDisk   = "disk"
	ValuesInMemory = "memory"
)

// Settings of one node of the store. Each field is a flag; see Flags for units and defaults.
type Settings struct {
	*config.Settings

	MaxKeyBytes   int
	MaxOperations int
	AuditLog      string
	SlowRequest   time.Duration
	Pprof         bool

	operationsFlag *pflag.Flag

	// Settings of learners.
	HistoryRevisions uint64
	HistoryBytes     int
	StateLimit       int64
	StoredLimit      int64
	Values           string

	// Settings of client services.
	EtcdListen    string
	EtcdAdvertise string
	EtcdTLS       tlsnet.Files // zero if the port shares TLS with the node
	ConsulListen  string
	DNSListen     string
	Catalog       Catalog
}

// Flags declares the flags of a node of this role on set, with their defaults.
func Flags(set *pflag.FlagSet, role paxos.RoleName) *Settings {
	return addFlags(set, config.Flags(set, role))
}

func addFlags(set *pflag.FlagSet, node *config.Settings) *Settings {
	s := &Settings{Settings: node}
	set.IntVar(&s.MaxKeyBytes, "max-key-bytes", 4096, "largest key in bytes (64 to 65536); the same on all nodes")
	set.IntVar(&s.MaxOperations, "max-operations", 1024,
		"operations in one transaction (1 to 16384); the same on all nodes")
	s.operationsFlag = set.Lookup("max-operations")
	config.FileVar(set, &s.AuditLog, "audit-log",
		"file to append the audit log to, as JSON lines; -: standard output")
	set.DurationVar(&s.SlowRequest, "slow-request", 500*time.Millisecond,
		"log the requests of users that take at least this long; 0: none")
	set.BoolVar(&s.Pprof, "pprof", false,
		"serve profiles at /debug/pprof/ to anybody who reaches the port; profiling costs CPU")
	if s.MayBe(paxos.LearnerRole) {
		set.Uint64Var(&s.HistoryRevisions, "history-revisions", 200000,
			"past revisions that stay readable; older ones are compacted; 0: all")
		set.IntVar(&s.HistoryBytes, "history-bytes", 256<<20,
			"bytes of history that stay readable; older revisions are compacted; 0: all")
		set.Int64Var(&s.StateLimit, "state-limit-bytes", 0,
			"most bytes of state in memory; above it only deletes are accepted; "+
				"0: a third of the usable memory beyond 128 MiB")
		set.Int64Var(&s.StoredLimit, "stored-limit-bytes", 0,
			"most bytes of state on disk; 0: a third of the volume, shared among its learners; half of that below "+
				"three learners")
		set.StringVar(&s.Values, "values", ValuesAuto,
			"where values are kept: memory, disk (for good), or auto (disk once they are large)")
	}
	s.frontEndFlags(set)
	config.UseSplitList(set)
	return s
}

// Check derives the settings that follow from others, and validates all settings.
func (s *Settings) Check() error { return cmp.Or(s.Settings.Check(), s.checkStore()) }

// Read completes the parsed flags from the environment, and checks the result. The warnings are for the log.
func (s *Settings) Read(set *pflag.FlagSet, n *network.Network) (warnings []string, err error) {
	warnings, err = s.Settings.Read(set, n)
	unknown, misspelt := s.checkVariableNames()
	return append(warnings, unknown...), cmp.Or(misspelt, err, s.checkStore())
}

func (s *Settings) checkStore() error {
	switch {
	case s.MaxKeyBytes < 64 || s.MaxKeyBytes > 1<<16:
		return fmt.Errorf("--max-key-bytes: %d is not between 64 and %d", s.MaxKeyBytes, 1<<16)
	case s.MaxOperations < 1 || s.MaxOperations > 1<<14:
		return fmt.Errorf("--max-operations: %d is not between 1 and %d", s.MaxOperations, 1<<14)
	case s.SlowRequest < 0:
		return fmt.Errorf("--slow-request: %v is negative; 0 logs no request", s.SlowRequest)
	case s.StateLimit < 0:
		return fmt.Errorf("--state-limit-bytes: %d is negative; 0 derives it from the memory", s.StateLimit)
	case s.StoredLimit < 0:
		return fmt.Errorf("--stored-limit-bytes: %d is negative; 0 derives it from the volume", s.StoredLimit)
	case s.MayBe(paxos.LearnerRole) && s.Values != ValuesAuto && s.Values != ValuesOnDisk && s.Values != ValuesInMemory:
		return fmt.Errorf("--values: %q is not auto, disk or memory", s.Values)
	case s.HistoryBytes < 0:
		return fmt.Errorf("--history-bytes: %d is negative; 0 turns the size limit off", s.HistoryBytes)
	}
	return cmp.Or(s.checkFrontEnds(), s.checkFrontEndTLS())
}

// HasMaxOperations reports whether --max-operations or its variable is set, even if to the default.
func (s *Settings) HasMaxOperations() bool {
	return s.operationsFlag != nil && s.operationsFlag.Changed
}

// StateBytes returns the limit on a learner's state: --state-limit-bytes, or what the memory allows. It is 0 if neither
// is known.
func (s *Settings) StateBytes() int64 { return cmp.Or(s.StateLimit, tuning.StateRoom(tuning.Memory())) }
