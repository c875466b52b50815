package tlsnet

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Requirement says who must use TLS. It is a value of --tls-require.
type Requirement string

// The requirements. RequireCertificates is like RequireAll, but only callers with a certificate may access keys.
// RequireNodes lets users connect without TLS. RequireNone lets everybody do so, and a node then falls back to plain
// connections to nodes without TLS.
const (
	RequireCertificates Requirement = "certificates"
	RequireAll          Requirement = "all"
	RequireNodes        Requirement = "nodes"
	RequireNone         Requirement = "none"
)

var byStrictness = []Requirement{RequireNone, RequireNodes, RequireAll, RequireCertificates}

// Exceeds reports whether r is stricter than other.
func (r Requirement) Exceeds(other Requirement) bool {
	return slices.Index(byStrictness, r) > slices.Index(byStrictness, other)
}

const (
	// HeaderRule carries the Rule that a node knows, in its requests and in the handshake of a stream.
	HeaderRule = "Paxos-Tls"
	// RuleFile holds the Rule in the directory of an acceptor or a learner.
	RuleFile = "tls-required"
)

// Rule is the requirement of a whole cluster.
type Rule struct {
	Require Requirement
	// Generation counts how often an operator has lowered the requirement. Within a generation it only rises.
	Generation uint64
}

// String returns the form that ParseRule reads, such as "all 0".
func (r Rule) String() string { return fmt.Sprintf("%s %d", r.Require, r.Generation) }

// ParseRule is the inverse of Rule.String.
func ParseRule(text string) (Rule, error) {
	require, number, _ := strings.Cut(strings.TrimSpace(text), " ")
	generation, err := strconv.ParseUint(number, 10, 63)
	if err != nil || !slices.Contains(byStrictness, Requirement(require)) {
		return Rule{}, fmt.Errorf("%.40q is not a value of --tls-require and a number", text)
	}
	return Rule{Requirement(require), generation}, nil
}

// merge returns the rule of the later generation, or else the stricter one. This order is total, so nodes agree
// whatever the order in which they hear of each other's rules.
func (r Rule) merge(other Rule) Rule {
	if other.Generation > r.Generation || other.Generation == r.Generation && other.Require.Exceeds(r.Require) {
		return other
	}
	return r
}
