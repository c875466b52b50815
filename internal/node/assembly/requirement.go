package assembly

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/disk/wal"
	"paxos/internal/node/config"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// ruleRetry is the pause after a failure to save the TLS rule. The rule is the cluster's --tls-require. Nodes exchange
// it in their handshakes, and store it in their directories.
const ruleRetry = time.Second

// checkExposure refuses the start of a process if the settings of one of its nodes expose the data.
func (o Options) checkExposure(nodes ...*config.Settings) error {
	for _, s := range nodes {
		if err := s.CheckExposure(o.Custom); err != nil {
			return fmt.Errorf("%w: %w", ErrUsage, err)
		}
	}
	return nil
}

// sharePolicy makes the nodes of a process share one tlsnet.Policy, which starts from the requirement stored in their
// directories. It fails if they have no certificate, and their cluster requires TLS.
func (e Environment) sharePolicy(nodes ...*config.Settings) error {
	own := nodes[0].TLS
	policy := tlsnet.NewPolicy(cmp.Or(own.Require, tlsnet.RequireNone))
	for _, s := range nodes {
		rule, err := e.readRule(s)
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w; delete the file, and start with the cluster's --tls-require", rulePath(s), err)
		case own.On():
			policy.Adopt(rule)
			s.TLS.Policy = policy
		case rule.Require != tlsnet.RequireNone:
			return fmt.Errorf("%w: this node's cluster requires TLS (%s says %s). If the other nodes run without TLS, "+
				"delete that file. Otherwise set --tls-cert, --tls-key and --tls-ca; to turn TLS off, first restart "+
				"one node at a time with these, --insecure and --tls-require none, and run paxosctl lower-tls",
				ErrUsage, rulePath(s), rule.Require)
		}
	}
	return nil
}

func rulePath(s *config.Settings) string { return filepath.Join(s.Data, tlsnet.RuleFile) }

// readRule returns the rule in a node's directory, or the lowest rule if there is none.
func (e Environment) readRule(s *config.Settings) (tlsnet.Rule, error) {
	var names []string
	if s.HasDisk() {
		names, _ = e.Disk.ReadDir(s.Data) // the node reports a directory that it cannot read
	}
	if !slices.Contains(names, tlsnet.RuleFile) {
		return tlsnet.Rule{Require: tlsnet.RequireNone}, nil
	}
	text, err := wal.ReadFile(e.Disk, rulePath(s))
	if err != nil {
		return tlsnet.Rule{}, err
	}
	return tlsnet.ParseRule(string(text))
}

// persistTLSRule logs each new TLS rule, and saves the rules that the cluster has agreed on, until ctx ends. A rule
// from this process's own flag is agreed only once another process has adopted it, or if no other process is a member.
// The node must have a certificate.
func (r *instance) persistTLSRule(ctx context.Context) {
	s := r.settings
	logged, failing := s.TLS.Require, false
	for {
		stopping := ctx.Err() != nil // a rule that came just before the end is still saved
		rule, ruleCtx := s.TLS.Policy.Current()
		if rule.Require != logged {
			logged = rule.Require
			r.Log.Warnf("enforcing the cluster's --tls-require %s; this node's own is %s", logged, s.TLS.Require)
		}
		if r.isOnlyProcess() {
			s.TLS.Policy.Adopt(rule)
		}
		agreed, agreedChanged := s.TLS.Policy.Agreed()
		err := r.saveRule(agreed)
		if err != nil && !failing {
			r.Log.Warnf("cannot save the cluster's TLS requirement, retrying: %v", err)
		}
		if stopping {
			return
		}
		var retry <-chan time.Time
		if failing = err != nil; failing || agreed != rule {
			retry = time.After(ruleRetry)
		}
		select {
		case <-ruleCtx.Done():
		case <-agreedChanged:
		case <-retry:
		case <-ctx.Done():
		}
	}
}

// isOnlyProcess reports whether all members run on this node's machine.
func (r *instance) isOnlyProcess() bool {
	c := r.configuration()
	return r.machine != nil && c != nil && !slices.ContainsFunc(slices.Concat(c.Acceptors(), c.Learners),
		func(id paxos.NodeID) bool { return id.Machine() != r.settings.ID.Machine() })
}

func (r *instance) saveRule(rule tlsnet.Rule) error {
	if stored, err := r.readRule(r.settings); !r.settings.HasDisk() || err == nil && stored == rule {
		return nil
	}
	return wal.WriteFile(r.Disk, rulePath(r.settings), []byte(rule.String()+"\n"))
}
