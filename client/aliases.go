package client

import (
	"paxos/client/api"
)

// These types describe nodes and members. Package api documents them.
type (
	ClusterVersion = api.ClusterVersion
	Disk           = api.Disk
	Event          = api.Event
	Health         = api.Health
	Installed      = api.Installed
	Leader         = api.Leader
	Limits         = api.Limits
	Listener       = api.Listener
	MemberChange   = api.MemberChange
	Membership     = api.Membership
	RecoveryStep   = api.RecoveryStep
	Seen           = api.Seen
	SeenDisk       = api.SeenDisk
	Stranger       = api.Stranger
)
