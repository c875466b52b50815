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
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/paxos"
)

// The values of Behavior, which says what happens to a session's locked keys when the session ends.
const (
	behaviorRelease = "release"
	behaviorDelete  = "delete"
)

const (
	defaultLockDelay = 15 * time.Second
	maxLockDelay     = time.Minute // a longer delay is reduced to this, as in Consul
	// ttlFactor is how many TTLs a session lasts without a renewal. Consul uses the same factor, and programs rely on
	// it: Patroni asks for half the time for which it considers itself the leader.
	ttlFactor = 2
	// sessionPrefix begins the names of the annotations that describe sessions. Every user may read them (kv.Public).
	sessionPrefix = "consul/session/"
)

// A session is stored as a lease, and an annotation that is attached to that lease. With a LockDelay it has a second
// lease, the delay lease, which keeps its locks blocked for that long after the session has expired. Its ID consists of
// the random ids of both leases. An ID is valid only while its annotation exists, so it cannot be used to access a
// lease of another API.
type session struct {
	ID string
	sessionOptions
	CreateIndex index
	ModifyIndex index
}

// sessionOptions are the fields that a session is created with. Their JSON is stored, so it must stay compatible.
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

// dependent returns the record with which the catalog ends the session when one of its checks fails.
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

// UnmarshalJSON implements json.Unmarshaler. Like Consul, it accepts a string such as "15s", a number of seconds below
// 1000, or a number of nanoseconds. A number's fraction is dropped.
func (d *lockDelay) UnmarshalJSON(b []byte) (err error) {
	var text string
	delay := time.Duration(*d) // null keeps the current value
	if bytes.HasPrefix(b, []byte(`"`)) && json.Unmarshal(b, &text) == nil {
		delay, err = time.ParseDuration(text)
	} else {
		number := float64(delay)
		if err = json.Unmarshal(b, &number); number >= 1 && number < 1000 {
			number = math.Trunc(number) * float64(time.Second)
		}
		delay = time.Duration(max(-1, min(math.Floor(number), float64(maxLockDelay))))
	}
	if err != nil || delay < 0 {
		return fmt.Errorf(`LockDelay %.40s is not a duration such as "15s"`, b)
	}
	*d = lockDelay(min(delay, maxLockDelay).Truncate(time.Millisecond))
	return nil
}

// parseSession returns the options in the body of a request, and the TTL of the session's lease. A session without a
// TTL gets the longest lease that still lets its delay lease end later.
func (s *Server) parseSession(body []byte) (o sessionOptions, leaseTTL time.Duration, _ error) {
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
	if err != nil || ttl != 0 && (ttl < s.MinTTL || ttl > maxTTL) {
		return o, 0, badRequest("Invalid Session TTL %.40q: use a duration from %v to %v, or none", o.TTL, s.MinTTL,
			maxTTL)
	}
	return o, cmp.Or(ttlFactor*ttl, kv.MaxTTL*time.Millisecond-maxLockDelay), nil
}

func logTime(d time.Duration) paxos.LogTime { return paxos.LogTime(d.Milliseconds()) }

var sessionIDForm = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

func isSessionID(text string) bool { return sessionIDForm.MatchString(text) }

// newSessionID returns a UUID whose halves are the ids of two new leases.
func newSessionID() string {
	digits := store.NewLeaseID().String() + store.NewLeaseID().String()
	return strings.Join([]string{digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]}, "-")
}

// leasesOf returns the lease ids in the halves of a session ID, or zeros if id is malformed.
func leasesOf(id string) (first, second kv.LeaseID) {
	b, err := hex.DecodeString(strings.ReplaceAll(id, "-", ""))
	if err != nil || len(b) != 16 {
		return 0, 0
	}
	return kv.LeaseID(binary.BigEndian.Uint64(b)), kv.LeaseID(binary.BigEndian.Uint64(b[8:]))
}

// leaseOf returns the session's own lease. The session ends with it.
func leaseOf(id string) kv.LeaseID {
	lease, _ := leasesOf(id)
	return lease
}

// delayLease returns the lease that ends LockDelay after the session, or 0 if the session has no delay.
func (s *session) delayLease() kv.LeaseID {
	if s.LockDelay == 0 {
		return 0
	}
	_, lease := leasesOf(s.ID)
	return lease
}

// leases returns the session's own lease, and then its delay lease if it has one.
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
	if err := decodeAnnotation(annotation, &s.sessionOptions); err != nil {
		return nil, fmt.Errorf("session %q cannot be read: %w", s.ID, err)
	}
	if s.NodeChecks == nil {
		s.NodeChecks = []string{}
	}
	return s, nil
}

// onlySession returns the session of a response, or nil if it has none.
func onlySession(r kv.Response) (*session, error) {
	if len(r.KVs) == 0 {
		return nil, nil
	}
	return sessionOf(&r.KVs[0])
}
