package client

import (
	"paxos/client/api"
	"paxos/internal/base/leaseid"
	"paxos/internal/base/silence"
)

// These types describe nodes and members. Package api documents them. A type that no method of Client uses needs no
// alias here.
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

// These types are the JSON of the store. Package api documents them.
type (
	AppendOp      = api.AppendOp
	Auth          = api.Auth
	Bytes         = api.Bytes
	Changes       = api.Changes
	Command       = api.Command
	Compacted     = api.Compacted
	Condition     = api.Condition
	Cursor        = api.Cursor
	DeleteOp      = api.DeleteOp
	Fence         = api.Fence
	Freshness     = api.Freshness
	Got           = api.Got
	HealthCheck   = api.HealthCheck
	IncrementOp   = api.IncrementOp
	Instance      = api.Instance
	KV            = api.KV
	KeyChange     = api.KeyChange
	KeyChanges    = api.KeyChanges
	KeyEvent      = api.KeyEvent
	KeySpan       = api.KeySpan
	Keys          = api.Keys
	Lease         = api.Lease
	Leased        = api.Leased
	Leases        = api.Leases
	LogPage       = api.LogPage
	Login         = api.Login
	OpAnswer      = api.OpAnswer
	Operation     = api.Operation
	Outcome       = api.Outcome
	Page          = api.Page
	PastRevision  = api.PastRevision
	Permission    = api.Permission
	Place         = api.Place
	Placed        = api.Placed
	Present       = api.Present
	Problem       = api.Problem
	Progress      = api.Progress
	PutOp         = api.PutOp
	Queue         = api.Queue
	Quota         = api.Quota
	QuotaUsage    = api.QuotaUsage
	Quotas        = api.Quotas
	RangeOp       = api.RangeOp
	Registration  = api.Registration
	Response      = api.Response
	Responses     = api.Responses
	RestoreOp     = api.RestoreOp
	RestoredValue = api.RestoredValue
	Resync        = api.Resync
	RevisionRaise = api.RevisionRaise
	Role          = api.Role
	Roles         = api.Roles
	Sent          = api.Sent
	Services      = api.Services
	SlowRequest   = api.SlowRequest
	SlowRequests  = api.SlowRequests
	Txn           = api.Txn
	TxnAnswer     = api.TxnAnswer
	Usage         = api.Usage
	UsageReport   = api.UsageReport
	User          = api.User
	Users         = api.Users
	Logout        = api.Logout
	UsersChanged  = api.UsersChanged
	Value         = api.Value
	Written       = api.Written
)

// LeaseID names a lease. It is written as 16 hexadecimal digits; 0 is none.
type LeaseID = leaseid.ID

// Silence is the error of an address that did not answer. Why completes a sentence that begins with Address.
type Silence = silence.Error

// These are the headers of the REST API, and the markers of a watch that first lists the keys already present. Package
// api documents them.
const (
	HeaderAge           = api.HeaderAge
	HeaderApplied       = api.HeaderApplied
	HeaderAuthorization = api.HeaderAuthorization
	HeaderCluster       = api.HeaderCluster
	HeaderCompacted     = api.HeaderCompacted
	HeaderConsistency   = api.HeaderConsistency
	HeaderCreate        = api.HeaderCreate
	HeaderDigest        = api.HeaderDigest
	HeaderFence         = api.HeaderFence
	HeaderLearner       = api.HeaderLearner
	HeaderLease         = api.HeaderLease
	HeaderMod           = api.HeaderMod
	HeaderNotCaughtUp   = api.HeaderNotCaughtUp
	HeaderRevision      = api.HeaderRevision
	HeaderToken         = api.HeaderToken
	HeaderVersion       = api.HeaderVersion
	PresentBegin        = api.PresentBegin
	PresentEnd          = api.PresentEnd
	PresentKeys         = api.PresentKeys
)

// ErrNoKey means that a key is missing or empty.
var ErrNoKey = api.ErrNoKey

// ShownJSON rewrites the output of encoding/json into the form that the REST API sends: see [api.ShownJSON].
func ShownJSON(answer []byte) []byte { return api.ShownJSON(answer) }
