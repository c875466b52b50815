// Package gossip discovers the other nodes: their ids, their addresses, and which of them claims to
// lead. It wraps hashicorp/memberlist, which no other package imports.
//
// Gossip provides only addresses and hints. It never decides who votes: the configuration and the
// log do. Its information may be late, wrong or missing, and safety does not depend on it. A caller
// that uses an address must check the id of the node that answers there.
//
// A member is a node as gossip sees it: alive, suspect, dead or left. A process is one run of a
// node. One node may briefly have several processes, such as a crashed one and its replacement, or
// two pods with the same id.
//
// A process belongs to at most one cluster (see [Gossip.Lineage]). Processes of other clusters are
// strangers: they are never members, whatever their names, and [Gossip.Strangers] lists them.
//
// Package paxos defines the ids and ballots, internal/node/transport sends messages to the addresses
// found here, and internal/frontend/rest serves [Gossip.Members] at /gossip/nodes.
package gossip
