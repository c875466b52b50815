package store

import (
	"sync/atomic"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/rsm"
	"paxos/internal/security/auditlog"
	"paxos/internal/security/tokens"
	"paxos/internal/store/slowlog"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// Shared holds the settings, logs and state that the store's components in one node share.
type Shared struct {
	*serve.Node
	Settings *storeconfig.Settings // extends those of serve.Node
	Audit    *auditlog.Log         // nil for none
	Slow     *slowlog.Log          // nil for none
	// Cluster returns the node's cluster, or zero. Version returns a version that the cluster has reached. Tokens
	// returns the source of the keys with which a learner signs tokens. Any goroutine may call them.
	Cluster func() paxos.ClusterID
	Version func() paxos.Number
	Tokens  func() tokens.Source
	// UsersSeen is set while the store seems to require logins. Callers without a login are then checked at a learner
	// first, so that they cannot fill the log with commands that are refused.
	UsersSeen atomic.Bool

	keyIDs tokens.KeyIDs
}

// Limits returns the limits in the settings.
func (n *Shared) Limits() kv.Limits { return LimitsOf(n.Settings) }

// LimitsOf returns the limits in s.
func LimitsOf(s *storeconfig.Settings) kv.Limits {
	return kv.Limits{KeyBytes: s.MaxKeyBytes, ValueBytes: s.MaxValueBytes, Operations: s.MaxOperations}
}

// Rules returns the rules for the store's commands and states.
func Rules(limits kv.Limits) rsm.Rules {
	check := func(c paxos.Command) error {
		_, err := CheckCommand(c, limits)
		return err
	}
	return rsm.Rules{Count: kv.CountCommands, AddsNoData: kv.AddsNoData, IsRaise: kv.IsRaise, Check: check,
		// Compacting to revision 0 discards nothing, so it serves as the no-op.
		NoOp: kv.Encode(kv.Compact{Automatic: true}), ReadState: kv.ReadState}
}
