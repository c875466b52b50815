package paxos

// These messages form a cluster, and announce its members. After Init, the acceptor with the lowest id sends Form to
// all acceptors, and Enroll once all have answered with their disks' ids.

// Init asks to initialise the cluster. It is idempotent.
type Init struct{}

// Initialised answers Init.
type Initialised struct {
	Progress Progress `json:"progress"`
	// Cluster is "current" in JSON, because the header uses "cluster".
	Cluster ClusterID `json:"current"`
	// Waiting lists the acceptors that have not answered yet.
	Waiting []NodeID `json:"waiting"`
	// Why explains why the cluster cannot be initialised, or is "".
	Why string `json:"why"`
}

// Form asks a blank acceptor to join a new cluster. If NewCluster is zero, Form only asks for the
// acceptor's Standing: the membership state of its disk.
type Form struct {
	NewCluster ClusterID `json:"new_cluster"`
	NewConfig  Seeds     `json:"new_config"`
}

// Formed answers Form and Enroll with the acceptor's durable standing.
type Formed struct {
	Standing Standing  `json:"standing"`
	Current  ClusterID `json:"current"`
	Store    StoreID   `json:"store"`
}

// Enroll makes a forming acceptor a member, once all acceptors have formed. Stores lists their disks.
type Enroll struct {
	NewCluster ClusterID `json:"new_cluster"`
	Stores     []StoreOf `json:"stores"`
}

// Begin replaces Init and Form for a cluster that starts from an existing state. The learners hold
// the state before slot First, and log time continues from Time. Any acceptor forwards Begin to the
// first acceptor, which sends it to the others.
type Begin struct {
	NewCluster ClusterID `json:"new_cluster"`
	NewConfig  Seeds     `json:"new_config"`
	First      Slot      `json:"first"`
	Time       LogTime   `json:"time"`
}

// Configured announces a configuration from the log.
type Configured struct {
	Configuration *Configuration `json:"configuration"`
}
