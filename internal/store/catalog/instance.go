package catalog

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"paxos/internal/kv"
)

// Status is the health of a check or an instance.
type Status string

// The statuses.
const (
	Passing  Status = "passing"
	Warning  Status = "warning"
	Critical Status = "critical"
)

func worse(a, b Status) Status {
	if a == Critical || b == Passing {
		return a
	}
	return b
}

// Definition is the registered data of an instance. Its JSON is stored on disk.
type Definition struct {
	Node              Node                `json:"node"`
	Name              string              `json:"name"` // of the service
	ID                string              `json:"id"`   // unique on the node
	Address           string              `json:"address,omitempty"`
	Port              int                 `json:"port,omitempty"`
	Tags              []string            `json:"tags,omitempty"`
	Meta              map[string]string   `json:"meta,omitempty"`
	Weights           Weights             `json:"weights"`
	TaggedAddresses   map[string]Endpoint `json:"taggedAddresses,omitempty"`
	EnableTagOverride bool                `json:"enableTagOverride,omitempty"`
	Checks            []Check             `json:"checks,omitempty"`
	StaticChecks      []StaticCheck       `json:"staticChecks,omitempty"`
	Maintenance       string              `json:"maintenance,omitempty"` // the reason, or "" if it is in service
}

func (d *Definition) setDefaults() {
	d.ID, d.Weights = cmp.Or(d.ID, d.Name), cmp.Or(d.Weights, Weights{1, 1})
}

// checkIDs returns the IDs of Checks and StaticChecks.
func (d *Definition) checkIDs() (ids []string) {
	for _, c := range d.Checks {
		ids = append(ids, c.ID)
	}
	for _, c := range d.StaticChecks {
		ids = append(ids, c.ID)
	}
	return ids
}

// Weights are the weights of an instance in SRV records, by its status.
type Weights struct {
	Passing int `json:"passing"`
	Warning int `json:"warning"`
}

// Endpoint is an additional address of an instance.
type Endpoint struct {
	Address string `json:"address"`
	Port    int    `json:"port"`
}

// Check is a health check. It has a TTL, within which the instance must report, or it is a probe by HTTP or TCP.
// A check that is neither keeps the result that it was registered with.
type Check struct {
	ID    string `json:"id"` // unique on the node
	Name  string `json:"name"`
	Notes string `json:"notes,omitempty"`
	// Initial is the status of a new check. "" stands for Critical.
	Initial Status `json:"-"`
	// RemoveAfter is how long the check may be critical before the checker removes the instance. 0 means never.
	RemoveAfter time.Duration `json:"removeAfter,omitempty"`
	TTL         time.Duration `json:"ttl,omitempty"`

	HTTP          string              `json:"http,omitempty"`
	TCP           string              `json:"tcp,omitempty"`
	Interval      time.Duration       `json:"interval,omitempty"`
	Timeout       time.Duration       `json:"timeout,omitempty"`
	Method        string              `json:"method,omitempty"`
	Header        map[string][]string `json:"header,omitempty"`
	TLSServerName string              `json:"tlsServerName,omitempty"`
	TLSSkipVerify bool                `json:"tlsSkipVerify,omitempty"`

	// The thresholds are how many probes in a row change the status. A FailuresBeforeWarning of 0 skips Warning.
	SuccessBeforePassing   int `json:"successBeforePassing,omitempty"`
	FailuresBeforeWarning  int `json:"failuresBeforeWarning,omitempty"`
	FailuresBeforeCritical int `json:"failuresBeforeCritical,omitempty"`
}

func (c Check) isProbe() bool { return c.HTTP != "" || c.TCP != "" }

func (c Check) needsChecker() bool { return c.isProbe() || c.RemoveAfter != 0 }

// Kind returns "ttl", "http" or "tcp".
func (c Check) Kind() string {
	switch {
	case c.HTTP != "":
		return "http"
	case c.TCP != "":
		return "tcp"
	}
	return "ttl"
}

// Result is the state of a check. Its JSON is stored on disk, in a key of its own. mod is the revision of that key. For
// a check with a TTL, lease is the lease with which the key expires. The zero value stands for a check whose key does
// not exist, which is critical.
type Result struct {
	Reported Status `json:"status"`
	Output   string `json:"output,omitempty"`

	mod   kv.Revision
	lease kv.LeaseID
	// lastHealthy is the last revision at which the check was seen to be set to a status other than Critical.
	lastHealthy kv.Revision
}

// Status returns the status of the check.
func (r Result) Status() Status { return cmp.Or(r.Reported, Critical) }

// Instance is one registration of a service, with the state of its checks. An instance that a Table or a Registry has
// returned never changes.
type Instance struct {
	Definition
	Results []Result // in the order of Checks
	// When Lease ends, the instance is removed. It is 0 for a permanent registration.
	Lease       kv.LeaseID
	Create, Mod kv.Revision // of the definition
}

// Status returns the worst status of the checks of the instance and its node. Maintenance is critical.
func (i *Instance) Status() Status {
	worst := Passing
	for _, r := range i.Results {
		worst = worse(worst, r.Status())
	}
	for _, checks := range [][]StaticCheck{i.StaticChecks, i.Node.Checks} {
		for _, c := range checks {
			worst = worse(worst, c.Status)
		}
	}
	if i.Maintenance != "" {
		return Critical
	}
	return worst
}

// Host returns the instance's address, or else that of its node.
func (i *Instance) Host() string { return cmp.Or(i.Address, i.Node.Address) }

// HasTag reports whether the instance has a tag, ignoring case.
func (i *Instance) HasTag(tag string) bool {
	return slices.ContainsFunc(i.Tags, func(own string) bool { return strings.EqualFold(own, tag) })
}

// findCheck returns the index of a check, or -1.
func (i *Instance) findCheck(id string) int {
	return slices.IndexFunc(i.Checks, func(c Check) bool { return c.ID == id })
}

// clone returns a copy whose checks and results may be changed.
func (i *Instance) clone() *Instance {
	c := *i
	c.Checks, c.Results = slices.Clone(i.Checks), slices.Clone(i.Results)
	return &c
}

// setCheck adds a check, or replaces the check with the same ID. A replaced check keeps its status, but needs a new
// lease if its TTL has changed.
func (i *Instance) setCheck(c Check) {
	at := i.findCheck(c.ID)
	if at < 0 {
		i.Checks, i.Results = append(i.Checks, c), append(i.Results, Result{})
		if c.Initial != Critical {
			i.Results[len(i.Results)-1].Reported = c.Initial
		}
		return
	}
	if i.Checks[at].TTL != c.TTL {
		i.Results[at].lease = 0
	}
	i.Checks[at] = c
}

// setHealth sets the result of the check that the registrant runs itself, or removes that check if health is nil.
func (i *Instance) setHealth(health *Result) {
	c := Check{ID: healthPrefix + i.ID, Name: "Reported by the registrant"}
	if health != nil {
		i.setCheck(c)
		i.Results[i.findCheck(c.ID)] = Result{Reported: health.Reported, Output: truncateOutput(health.Output)}
	} else if at := i.findCheck(c.ID); at >= 0 {
		i.removeCheck(at)
	}
}

func (i *Instance) removeCheck(at int) {
	i.Checks, i.Results = slices.Delete(i.Checks, at, at+1), slices.Delete(i.Results, at, at+1)
}

// keepOnly removes the checks whose IDs are not in the list.
func (i *Instance) keepOnly(list []Check) {
	for at := len(i.Checks) - 1; at >= 0; at-- {
		if !slices.ContainsFunc(list, func(c Check) bool { return c.ID == i.Checks[at].ID }) {
			i.removeCheck(at)
		}
	}
}
