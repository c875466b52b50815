package tlsnet

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
)

// Policy holds the Rule that the nodes of one process enforce. It is never below the process's own --tls-require.
//
// Nodes exchange their rules whenever a stream opens with certificates on both sides, and reopen their streams when the
// rule changes. So the strictest flag spreads to all nodes, and reaches a new node before any data does. The rule is
// not in the log, because it must also hold before init, without a quorum, and at roles that apply no commands.
//
// Its methods may be called concurrently.
type Policy struct {
	flag Requirement
	rule atomic.Pointer[Rule] // stored under mu

	mu            sync.Mutex
	ruleCtx       context.Context // ends when the rule changes
	cancelRule    context.CancelFunc
	agreed        Rule                     // see Agreed
	agreedChanged chan struct{}            // closed and replaced when agreed changes
	anonymous     map[net.Conn]Requirement // open connections without a certificate, and the strictest rule each meets
}

// NewPolicy returns the policy of a process with this --tls-require.
func NewPolicy(flag Requirement) *Policy {
	p := &Policy{flag: flag, agreed: Rule{Require: RequireNone}, agreedChanged: make(chan struct{}),
		anonymous: map[net.Conn]Requirement{}}
	p.rule.Store(&Rule{Require: flag})
	p.ruleCtx, p.cancelRule = context.WithCancel(context.Background())
	return p
}

// Required returns the current requirement. It takes no lock.
func (p *Policy) Required() Requirement { return p.rule.Load().Require }

// Current returns the rule, and a context that ends when the rule changes. Unlike Required, it returns a new rule only
// after the connections that break it are cut. A nil Policy requires nothing.
func (p *Policy) Current() (Rule, context.Context) {
	if p == nil {
		return Rule{Require: RequireNone}, context.Background()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return *p.rule.Load(), p.ruleCtx
}

// Agreed returns the rule that is known to be the cluster's, and a channel that is closed when that rule changes. The
// rule does not include this process's flag until another process has adopted it too. So a flag that was set by mistake
// leaves no trace.
func (p *Policy) Agreed() (Rule, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.agreed, p.agreedChanged
}

// Adopt merges a rule from this process's disk, or from another process that has shown its certificate.
func (p *Policy) Adopt(other Rule) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if agreed := p.agreed.merge(other); agreed != p.agreed {
		close(p.agreedChanged)
		p.agreed, p.agreedChanged = agreed, make(chan struct{})
	}
	before := *p.rule.Load()
	// Merge this process's own flag at the other's generation, so that a lowered rule never goes below the flag.
	next := before.merge(other).merge(Rule{p.flag, other.Generation})
	if next == before {
		return
	}
	p.rule.Store(&next)
	for c, satisfied := range p.anonymous {
		if next.Require.Exceeds(satisfied) {
			delete(p.anonymous, c)
			closeAsync(c)
		}
	}
	p.cancelRule()
	p.ruleCtx, p.cancelRule = context.WithCancel(context.Background())
}

// Lower lowers the cluster's requirement to this process's flag. A node with a stricter flag raises it again.
func (p *Policy) Lower() {
	if rule, _ := p.Current(); rule.Require != p.flag {
		p.Adopt(Rule{p.flag, rule.Generation + 1})
	}
}

// closeIfStricter arranges for c to be closed when the rule becomes stricter than satisfied. Otherwise a watch would
// outlive the rule that admitted it.
func (p *Policy) closeIfStricter(c net.Conn, satisfied Requirement) {
	if p == nil {
		return
	}
	p.mu.Lock()
	p.anonymous[c] = satisfied
	p.mu.Unlock()
	afterClose(c, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.anonymous, c)
	})
}

// closeAsync ends the output of c at once, and closes c in the background: Close calls back into the policy, whose lock
// the caller holds.
func closeAsync(c net.Conn) {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // fails only if c is closed already
	}
	go func() { _ = c.Close() }()
}

// afterClose calls f once, when c is closed. The connections of all ports report that (httpio.LimitConnections). For
// any other connection, afterClose calls f at once.
func afterClose(c net.Conn, f func()) {
	if reporter, ok := c.(interface{ AfterClose(func()) }); ok {
		reporter.AfterClose(f)
	} else {
		f()
	}
}
