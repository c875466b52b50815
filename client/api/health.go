package api

import (
	"time"

	"paxos/paxos"
)

// Leader is a proposer's view of the leadership.
type Leader struct {
	Node    paxos.NodeID `json:"node"`
	Leading bool         `json:"leading"`
	// Leader is the leader that this node knows of, or "". Address is the leader's REST address.
	Leader  paxos.NodeID `json:"leader"`
	Address string       `json:"address"`
	Ballot  paxos.Ballot `json:"ballot"`
	Phase   string       `json:"phase"`
	// Chosen is the first slot that the proposer does not know to be chosen.
	Chosen paxos.Slot `json:"chosen_watermark"`
	// Answering counts the acceptors that answer and may vote, and Needed is the size of a quorum.
	Answering int `json:"acceptors_answering"`
	Needed    int `json:"acceptors_needed"`
	// Acceptors lists all acceptors of the configuration.
	Acceptors []Seen `json:"acceptors"`
}

// Seen is the status of one acceptor, as a proposer sees it.
type Seen struct {
	Node paxos.NodeID `json:"node"`
	// Answering reports whether it answers and may vote.
	Answering bool `json:"answering"`
	// Heard reports whether it has ever answered, and SilentMillis how long ago it last did.
	Heard        bool         `json:"heard"`
	SilentMillis paxos.Number `json:"silent_ms"`
	// Standing ("blank", "forming", "member" or "mute"), Why and Promise come from its last answer
	// to a survey, and are empty if there was none. A leader sends no surveys.
	Standing string       `json:"standing"`
	Why      string       `json:"why"`
	Promise  paxos.Ballot `json:"promise"`
	// Stranger reports that its disk is not the one with which it became a member.
	Stranger bool `json:"stranger"`
	// Cloned is empty unless its disk was rolled back or copied. It then says why the acceptor's
	// messages are permanently refused.
	Cloned string `json:"cloned"`
	// Full reports that its disk was almost full at its last answer to a heartbeat. Only a leader sets it.
	Full bool `json:"disk_full"`
}

// Health is what a node of any role reports about itself.
type Health struct {
	Node    paxos.NodeID    `json:"node"`
	Role    paxos.RoleName  `json:"role"`
	Cluster paxos.ClusterID `json:"cluster"`
	// Ancestors lists the clusters from which Cluster descends by restores and recoveries, newest first. Learners and
	// client services of the store set it, or set AncestorsPending while they do not know the list yet.
	Ancestors        []paxos.ClusterID `json:"ancestors,omitempty"`
	AncestorsPending bool              `json:"ancestors_pending,omitempty"`
	// Acceptors lists the configuration's acceptors. Until the configuration is in the log, it is
	// the node's --acceptors, and nodes with different lists refuse each other.
	Acceptors []paxos.NodeID `json:"acceptors,omitempty"`
	// Learners is like Acceptors, for learners (--learners).
	Learners []paxos.NodeID `json:"learners,omitempty"`
	// Configuration is the newest one that the node knows, or nil.
	Configuration *paxos.Configuration `json:"configuration,omitempty"`
	// Status is "ok", "waiting" (to be initialised, to learn its cluster or to become a member),
	// "left" (no longer a member), "mute" (an acceptor that does not vote, or whose votes do not
	// count), "full" (its disk has no room) or "unavailable" (the node itself works, but writes fail at its
	// machine or client service, or it is cut off). Why is the reason.
	Status string `json:"status"`
	Why    string `json:"why,omitempty"`
	// Serving reports whether the node's process reaches a leader with a quorum, and Leader names
	// that leader. Single learners omit both.
	Serving *bool        `json:"serving,omitempty"`
	Leader  paxos.NodeID `json:"leader,omitempty"`
	Version string       `json:"version"`
	// Custom is true if the node replicates a program's own state machine (package replica), and not the store.
	Custom bool `json:"custom,omitempty"`
	// Start is a random text that changes at every restart. Started is the time of that start, and Starts counts the
	// starts with this disk.
	Start   string       `json:"start"`
	Started string       `json:"started"`
	Uptime  float64      `json:"uptime_seconds"`
	Starts  paxos.Number `json:"disk_starts,omitempty"`
	Disk    *Disk        `json:"disk,omitempty"`
	State   any          `json:"state"`
	// CertificateEnds is when the node's certificate or its authority expires. It is zero without TLS.
	CertificateEnds time.Time `json:"certificate_ends,omitzero"`
	// NeedsCertificate reports whether the node refuses keys to callers without a certificate.
	NeedsCertificate bool `json:"needs_certificate,omitempty"`
	// TLSRequire is the node's own --tls-require, and TLSEnforced the cluster's, which may be stricter. Both are empty
	// without TLS.
	TLSRequire  string `json:"tls_require,omitempty"`
	TLSEnforced string `json:"tls_enforced,omitempty"`
	// Access says what the node's settings rely on to keep other hosts out: "users", "certificates", "loopback", or
	// nothing, which is "insecure".
	Access string `json:"access,omitempty"`
	// PlainGossip reports whether the node accepts gossip without a key.
	PlainGossip bool `json:"plain_gossip,omitempty"`
	// Users is set by learners of the store, and to UsersMissing also by client services.
	Users string `json:"users,omitempty"`
	// Revision is that of a learner's own copy of the store. Other nodes omit it.
	Revision paxos.Number `json:"revision,omitempty"`
	// Limits are omitted for a program's own state machine.
	Limits *Limits `json:"limits,omitempty"`
	// ClusterVersion is set only by learners.
	ClusterVersion *ClusterVersion `json:"cluster_version,omitempty"`
	// Listeners are a client service's configured ports for other APIs.
	Listeners []Listener `json:"listeners,omitempty"`
	// Discovery says why DNS or the health checks of services do not work at a client service, or is empty.
	Discovery string `json:"discovery,omitempty"`
	// Crowded lists the process's resources that are in short supply: callers wait for them, or hold more than half of
	// them.
	Crowded []Share `json:"crowded,omitempty"`
	// Quotas lists, at a learner, the fullest quotas of which at least 80 % are used.
	Quotas []QuotaAlert `json:"quotas,omitempty"`
	// RefusedReads is set if a client service has refused a read within the last hour, because its answer could never
	// fit in memory.
	RefusedReads *RefusedReads `json:"refused_reads,omitempty"`
	// Archives are the continuous backups whose followers have reported to a learner within the last day.
	Archives []Archive `json:"archives,omitempty"`
	// CutFrom lists the nodes to which this node sends no messages, because of paxosctl local cut.
	CutFrom []paxos.NodeID `json:"cut_from,omitempty"`
	// Stopped says why other nodes of this node's machine have stopped for good.
	Stopped map[paxos.NodeID]string `json:"stopped,omitempty"`
	// Strangers are the processes of other clusters that the node has met lately.
	Strangers []Stranger `json:"strangers,omitempty"`
}

// The values of Health.Users. While users are pending or missing, a node serves only operators. Pending users come by
// themselves, and missing users must be enabled by an operator.
const (
	UsersEnabled  = "enabled"
	UsersDisabled = "disabled"
	UsersPending  = "pending"
	UsersMissing  = "missing"
)

// Fit reports whether the node can do its job, whatever the state of the other nodes. A fit acceptor votes.
func (h *Health) Fit() bool {
	return h.Status == "ok" || h.Status == "full" || h.Status == "unavailable"
}

// Limits are a node's limits on the store's data.
type Limits struct {
	KeyBytes   paxos.Number `json:"key_bytes"`
	ValueBytes paxos.Number `json:"value_bytes"`
	// StateBytes is the limit on the state, and UsedBytes what counts towards it. Only learners set them.
	StateBytes paxos.Number `json:"state_bytes,omitempty"`
	UsedBytes  paxos.Number `json:"used_bytes,omitempty"`
	// DiskBytes is the limit on keys and values on disk, and DiskUsedBytes what counts towards it. Both are 0 while the
	// values are in memory.
	DiskBytes     paxos.Number `json:"disk_bytes,omitempty"`
	DiskUsedBytes paxos.Number `json:"disk_used_bytes,omitempty"`
	// OwnStateBytes and OwnDiskBytes are a learner's own limits. The cluster uses the lowest limits of all members.
	OwnStateBytes paxos.Number `json:"own_state_bytes,omitempty"`
	OwnDiskBytes  paxos.Number `json:"own_disk_bytes,omitempty"`
}

// Tightest returns the use and the limit of the memory or of the disk, whichever is fuller.
func (l Limits) Tightest() (used, limit paxos.Number) {
	if l.DiskBytes > 0 && float64(l.DiskUsedBytes)*float64(l.StateBytes) >= float64(l.UsedBytes)*float64(l.DiskBytes) {
		return l.DiskUsedBytes, l.DiskBytes
	}
	return l.UsedBytes, l.StateBytes
}

// Listener is a port for etcd's or Consul's API, or for DNS.
type Listener struct {
	API     string `json:"api"` // "etcd", "consul" or "dns"
	Address string `json:"address"`
	// Error says why the port could not be opened, or is empty.
	Error string `json:"error,omitempty"`
}

// ClusterVersion says which formats the nodes of a cluster may use, and when that changes. Nodes
// can be downgraded as far as the release with the number Version.
type ClusterVersion struct {
	Version paxos.Number `json:"version"`
	Next    paxos.Number `json:"next"`
	// Missing lists the nodes that have not reported support for Next.
	Missing []paxos.NodeID `json:"missing"`
	// RaisedIn is the number of seconds until Next becomes the version. It is 0 if that is unknown,
	// or will not happen automatically.
	RaisedIn float64 `json:"raised_in_seconds,omitempty"`
	// Oldest is the lowest cluster version at which the learner's release accepts new data. Release 6 omits it.
	Oldest paxos.Number `json:"oldest,omitempty"`
}

// Event is one protocol event of /view-logs.
type Event struct {
	Number paxos.Number `json:"number"`
	Time   string       `json:"time"`
	Node   paxos.NodeID `json:"node"`
	Kind   string       `json:"kind"`
	Peer   paxos.NodeID `json:"peer,omitempty"`
	Ballot string       `json:"ballot,omitempty"`
	Slot   paxos.Slot   `json:"slot,omitempty"`
	Count  int          `json:"count,omitempty"`
	Reason string       `json:"reason,omitempty"`
}

// Stranger is a process of another cluster that a node has met within the last 30 s. The node ignores it.
type Stranger struct {
	// Name is the id of its node, or the name of its machine.
	Name    paxos.NodeID    `json:"name"`
	Cluster paxos.ClusterID `json:"cluster"`
	// Gossip is its gossip host:port.
	Gossip string `json:"gossip"`
	// Seed reports whether the node tries to join that address, because it is in the node's settings or once was a
	// member's.
	Seed bool `json:"seed,omitempty"`
}

// HeaderProgram, with any value, shows that a request is not from a web page, because no page can set a header whose
// name begins with Sec-. A node then accepts any name in the header Host.
const HeaderProgram = "Sec-Paxos-Program"

// DetailLoginEnded is the Detail of a Problem, the body of an error response, that reports an expired login. Nothing
// was changed, and repeating the request logs in again.
const DetailLoginEnded = "the login has just expired"
