package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/net/http/httpguts"

	"paxos/internal/kv"
)

// Limits.
const (
	// MaxDefinitionBytes bounds the JSON of a Definition, without its Node.
	MaxDefinitionBytes = 64 << 10
	maxChecks          = 16
	maxOutputBytes     = 4 << 10
	maxNameBytes       = 256 // three escaped names fit into a key of 4 KiB
	minPeriod          = time.Second
	maxPeriod          = 30 * 24 * time.Hour
)

// maintenancePrefix, followed by an instance's ID, is the ID of the check that shows the instance's maintenance.
const maintenancePrefix = "_service_maintenance:"

// healthPrefix, followed by an instance's ID, is the ID of the check that shows Registration.Health.
const healthPrefix = "_health:"

// validate returns an error that names the first wrong field.
func (d *Definition) validate() error {
	if err := cmp.Or(validName("Name", d.Name), validName("ID", d.ID), d.validAddress(),
		inRange("Port", d.Port, 0), inRange("Weights.Passing", d.Weights.Passing, 1),
		inRange("Weights.Warning", d.Weights.Warning, 0)); err != nil {
		return err
	}
	ids := d.checkIDs()
	if len(ids) > maxChecks {
		return fmt.Errorf("field Checks: a service may have %d checks, not %d", maxChecks, len(ids))
	}
	for at, id := range ids {
		if slices.Contains(ids[:at], id) {
			return fmt.Errorf("field CheckID: two checks have the ID %.100q", id)
		}
	}
	if n := len(encode(d)) - len(encode(d.Node)); n > MaxDefinitionBytes {
		return kv.Oversize("the service and its checks take %d bytes, at most %d are allowed", n, MaxDefinitionBytes)
	}
	return nil
}

func validName(field, name string) error {
	if name == "" {
		return fmt.Errorf("field %s is missing", field)
	}
	if len(name) > maxNameBytes || !utf8.ValidString(name) {
		return fmt.Errorf("field %s: %.40q is not UTF-8 of at most %d bytes", field, name, maxNameBytes)
	}
	return nil
}

func validCheckID(id string) error {
	if strings.HasPrefix(id, maintenancePrefix) {
		return fmt.Errorf("field CheckID: IDs that begin with %s are reserved", maintenancePrefix)
	}
	return validName("CheckID", id)
}

func inRange(field string, n, lowest int) error {
	if n < lowest || n > math.MaxUint16 {
		return fmt.Errorf("field %s: %d is not from %d to 65535", field, n, lowest)
	}
	return nil
}

var hostNameForm = regexp.MustCompile(`^([\w-]{1,63}\.)*[\w-]*[A-Za-z_-][\w-]*\.?$`)

// validAddress accepts any address that a DNS record can hold.
func (d *Definition) validAddress() error {
	ip, err := netip.ParseAddr(d.Address)
	switch {
	case d.Address == "" && d.Node.Address == "":
		return errors.New("field Address is missing, which --catalog-one-node needs; for paxosctl, use --address")
	case d.Address == "", err == nil && !ip.IsUnspecified() && ip.Zone() == "":
		return nil
	case len(d.Address) < 254 && hostNameForm.MatchString(d.Address) &&
		!slices.ContainsFunc(strings.Split(d.Address, "."), func(label string) bool { return len(label) > 63 }):
		return nil
	}
	return fmt.Errorf("field Address: %.60q is not an IP address or a host name that others can connect to, "+
		"without a port", d.Address)
}

// Validate returns an error unless s is one of the three statuses.
func (s Status) Validate() error {
	if s != Passing && s != Warning && s != Critical {
		return fmt.Errorf("field Status: %.40q is not passing, warning or critical", s)
	}
	return nil
}

func (c *Check) validate() error {
	if err := cmp.Or(validCheckID(c.ID), cmp.Or(c.Initial, Critical).Validate(), validPeriod("TTL", c.TTL),
		validPeriod("Interval", c.Interval), inRange("SuccessBeforePassing", c.SuccessBeforePassing, 0),
		inRange("FailuresBeforeWarning", c.FailuresBeforeWarning, 0),
		inRange("FailuresBeforeCritical", c.FailuresBeforeCritical, 0)); err != nil {
		return err
	}
	switch {
	case (c.TTL != 0) == c.isProbe() || c.HTTP != "" && c.TCP != "":
		return errors.New("a check needs exactly one of the fields TTL, HTTP and TCP")
	case c.isProbe() != (c.Interval != 0):
		return errors.New("field Interval is needed with HTTP or TCP, and not allowed with TTL")
	case c.FailuresBeforeWarning > c.FailuresBeforeCritical:
		return errors.New("field FailuresBeforeWarning must not exceed FailuresBeforeCritical")
	case c.Method != "" && c.Method != http.MethodGet && c.Method != http.MethodHead:
		return fmt.Errorf("field Method: %.40q is not GET or HEAD", c.Method)
	}
	for name, values := range c.Header {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(strings.Join(values, "")) {
			return fmt.Errorf("field Header: %.40q or its value is not valid in HTTP", name)
		}
	}
	return nil
}

func validPeriod(field string, d time.Duration) error {
	if d != 0 && (d < minPeriod || d > maxPeriod) {
		return fmt.Errorf("field %s: %v is not from 1s to 30 days", field, d)
	}
	return nil
}

// target returns the host and port of a probe, as they were registered. The host may be "".
func (c *Check) target() (host string, port uint16, _ error) {
	host, portText, _ := net.SplitHostPort(c.TCP) // both are "" after an error
	invalid := fmt.Errorf("field TCP: %.100q is not host:port", c.TCP)
	if c.HTTP != "" {
		invalid = fmt.Errorf("field HTTP: %.100q is not a URL such as http://10.0.0.7:8080/health", c.HTTP)
		u, err := url.Parse(c.HTTP)
		if err != nil || u.Host == "" || defaultPorts[u.Scheme] == "" {
			return "", 0, invalid
		}
		host, portText = u.Hostname(), cmp.Or(u.Port(), defaultPorts[u.Scheme])
	}
	number, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || number == 0 {
		return "", 0, invalid
	}
	return host, uint16(number), nil
}

var defaultPorts = map[string]string{"http": "80", "https": "443"}
