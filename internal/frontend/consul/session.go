package consul

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"paxos/internal/kv"
	"paxos/internal/store/catalog"
	"paxos/internal/store/flat"
	"paxos/paxos"
)

// What becomes of the keys that a session holds when it ends.
const (
	behaviorRelease = "release"
	behaviorDelete  = "delete"
)

const (
	defaultLockDelay = 15 * time.Second
	mostLockDelay    = time.Minute // a longer one is cut, as in Consul
	// ttlFactor is how many TTLs a session lasts without a renewal. It is Consul's, and programs count on it: Patroni
	// asks for half the time for which it takes itself to be the leader.
	ttlFactor = 2
	// sessionPrefix begins the subjects of the kv.Public annotations that describe sessions.
	sessionPrefix = "consul/session/"
)

// A session is a lease and an annotation that is attached to it. With a LockDelay it has a second lease, for its
// guards. Its ID is the ids of both, which are random. An ID counts only while its annotation is there, so no ID
// reaches a lease of another API.
type session struct {
	ID string
	sessionOptions
	CreateIndex index
	ModifyIndex index
}

// sessionOptions are what its maker says of a session. Their JSON is on disks.
type sessionOptions struct {
	Name      string
	Node      string
	LockDelay lockDelay
	Behavior  string
	TTL       string

	Checks        []string `json:",omitempty"`
	NodeChecks    []string
	ServiceChecks []serviceCheck
}

type serviceCheck struct{ ID, Namespace string }

// agentCheck is the check of a node's agent. There are no agents, so it never fails.
const agentCheck = "serfHealth"

// dependent returns what ties the session to the checks that it names.
func (s *session) dependent() catalog.Dependent {
	ids := slices.Concat(s.Checks, s.NodeChecks)
	for _, c := range s.ServiceChecks {
		ids = append(ids, c.ID)
	}
	return catalog.Dependent{
		Lease:      leaseOf(s.ID),
		Node:       s.Node,
		Checks:     slices.DeleteFunc(ids, func(id string) bool { return id == agentCheck }),
		DelayLease: s.delayLease(),
		Delay:      time.Duration(s.LockDelay),
	}
}

// lockDelay is written as a number of nanoseconds.
type lockDelay time.Duration

// UnmarshalJSON implements json.Unmarshaler. As Consul does, it takes a text such as "15s", a number of seconds below
// 1000, or a number of nanoseconds. A number may have a fraction, which is dropped.
func (d *lockDelay) UnmarshalJSON(b []byte) (err error) {
	var text string
	delay := time.Duration(*d) // null leaves it
	if bytes.HasPrefix(b, []byte(`"`)) && json.Unmarshal(b, &text) == nil {
		delay, err = time.ParseDuration(text)
	} else {
		number := float64(delay)
		if err = json.Unmarshal(b, &number); number >= 1 && number < 1000 {
			number = math.Trunc(number) * float64(time.Second)
		}
		delay = time.Duration(max(-1, min(math.Floor(number), float64(mostLockDelay))))
	}
	if err != nil || delay < 0 {
		return fmt.Errorf(`LockDelay %.40s is not a duration such as "15s"`, b)
	}
	*d = lockDelay(min(delay, mostLockDelay).Truncate(time.Millisecond))
	return nil
}

// parseSession gives the options in the body of a request, and how long the session's lease lasts.
func (s *Server) parseSession(body []byte) (o sessionOptions, lasts time.Duration, _ error) {
	o.LockDelay = lockDelay(defaultLockDelay)
	if len(bytes.TrimSpace(body)) > 0 {
		var scope bodyScope
		if err := cmp.Or(json.Unmarshal(body, &o), json.Unmarshal(body, &scope), scope.check()); err != nil {
			return o, 0, badRequest("Request decode failed: %v", err)
		}
	}
	for _, c := range o.ServiceChecks {
		if err := checkScope("ns", c.Namespace); err != nil {
			return o, 0, badRequest("Request decode failed: %v", err)
		}
	}
	o.Behavior = cmp.Or(o.Behavior, behaviorRelease)
	if o.Behavior != behaviorRelease && o.Behavior != behaviorDelete {
		return o, 0, badRequest("Invalid Behavior setting %.40q: use release or delete", o.Behavior)
	}
	ttl, err := time.ParseDuration(cmp.Or(o.TTL, "0s"))
	if err != nil || ttl != 0 && (ttl < s.LeastTTL || ttl > mostTTL) {
		return o, 0, badRequest("Invalid Session TTL %.40q: use a duration from %v to %v, or none", o.TTL, s.LeastTTL,
			mostTTL)
	}
	return o, cmp.Or(ttlFactor*ttl, kv.MaxTTL*time.Millisecond-mostLockDelay), nil
}

func logTime(d time.Duration) paxos.LogTime { return paxos.LogTime(d.Milliseconds()) }

var sessionIDForm = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

func isSessionID(text string) bool { return sessionIDForm.MatchString(text) }

// newSessionID returns a UUID whose halves are the ids of two new leases.
func newSessionID() string {
	digits := flat.NewLeaseID().String() + flat.NewLeaseID().String()
	return strings.Join([]string{digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]}, "-")
}

// leasesOf gives the halves of an ID, zero of any other text.
func leasesOf(id string) (first, second kv.LeaseID) {
	b, err := hex.DecodeString(strings.ReplaceAll(id, "-", ""))
	if err != nil || len(b) != 16 {
		return 0, 0
	}
	return kv.LeaseID(binary.BigEndian.Uint64(b)), kv.LeaseID(binary.BigEndian.Uint64(b[8:]))
}

// leaseOf gives the lease with which a session ends.
func leaseOf(id string) kv.LeaseID {
	lease, _ := leasesOf(id)
	return lease
}

// delayLease gives the lease that ends LockDelay after the session, 0 if it has no delay.
func (s *session) delayLease() kv.LeaseID {
	if s.LockDelay == 0 {
		return 0
	}
	_, lease := leasesOf(s.ID)
	return lease
}

// leases gives the session's own lease, and then its delay lease if it has one.
func (s *session) leases() []kv.LeaseID {
	if s.LockDelay == 0 {
		return []kv.LeaseID{leaseOf(s.ID)}
	}
	return []kv.LeaseID{leaseOf(s.ID), s.delayLease()}
}

func sessionSpan(id string) kv.Span { return kv.Span{Key: kv.Public.Key(sessionPrefix + id)} }

func sessionOf(annotation *kv.KeyValue) (*session, error) {
	s := &session{
		ID:          strings.TrimPrefix(annotation.Key, sessionSpan("").Key),
		CreateIndex: index(annotation.Create),
		ModifyIndex: index(annotation.Mod),
	}
	if err := json.Unmarshal([]byte(annotation.Value), &s.sessionOptions); err != nil {
		return nil, fmt.Errorf("session %q cannot be read: %w", s.ID, err)
	}
	if s.NodeChecks == nil {
		s.NodeChecks = []string{}
	}
	return s, nil
}

// onlySession gives the session of a response, nil if it has none.
func onlySession(r kv.Response) (*session, error) {
	if len(r.KVs) == 0 {
		return nil, nil
	}
	return sessionOf(&r.KVs[0])
}
