package consul

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/store/catalog"
)

// fieldMap maps the field names of a JSON object to the pointers that receive their values. A nil pointer ignores the
// field.
type fieldMap map[string]any

// foldName normalizes a field name. Like Consul, it ignores case and underscores.
func foldName(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

// decode decodes a JSON object. Clients send fields that they do not use, so an unknown field is allowed if it is
// empty. An unknown field with a value is refused, because ignoring it would change what the caller asked for.
func (f fieldMap) decode(b []byte) error {
	var object map[string]json.RawMessage
	if err := json.Unmarshal(b, &object); err != nil {
		return fmt.Errorf("%.40q is not a JSON object", b)
	}
	known := map[string]string{}
	for name := range f {
		known[foldName(name)] = name
	}
	for _, given := range slices.Sorted(maps.Keys(object)) {
		name, value := known[foldName(given)], object[given]
		switch {
		case string(value) == "null", name == "" && isEmptyJSON(value), name != "" && f[name] == nil:
		case name == "":
			return fmt.Errorf("field %.40q is unknown or not supported; there are %s", given,
				strings.Join(slices.Sorted(maps.Keys(f)), ", "))
		default:
			err := json.Unmarshal(value, f[name])
			if _, wrongType := errors.AsType[*json.UnmarshalTypeError](err); wrongType {
				err = fmt.Errorf("%.40q is not %s", value, typeDescriptions[reflect.TypeOf(f[name]).Elem().Kind()])
			}
			if err != nil {
				return fmt.Errorf("field %s: %w", name, err)
			}
		}
	}
	return nil
}

var typeDescriptions = map[reflect.Kind]string{
	reflect.String: "a string",
	reflect.Int:    "a whole number without quotes",
	reflect.Bool:   "true or false",
	reflect.Slice:  "a list with the right kind of items",
	reflect.Map:    "an object with the right kind of values",
	reflect.Struct: "an object with the right kind of values",
}

func isEmptyJSON(text []byte) bool {
	var value any
	return json.Unmarshal(text, &value) == nil && isEmpty(value)
}

// isEmpty reports whether a decoded JSON value has only zero values, such as {"Native":false}.
func isEmpty(value any) bool {
	switch value := value.(type) {
	case []any:
		return len(value) == 0
	case map[string]any:
		for name, inner := range value {
			if !isEmpty(inner) || inner != nil && foldName(name) == "sidecarservice" { // even {} asks for a sidecar
				return false
			}
		}
		return true
	}
	return value == nil || reflect.ValueOf(value).IsZero()
}

// duration is a text such as "10s", or a number of nanoseconds.
type duration time.Duration

// UnmarshalJSON implements json.Unmarshaler.
func (d *duration) UnmarshalJSON(b []byte) error {
	text, err := strconv.Unquote(string(b))
	if err != nil {
		text = string(b) + "ns"
	} else if text == "" {
		return nil
	}
	parsed, err := time.ParseDuration(text)
	// Refuse a value below a millisecond: the caller probably meant seconds.
	if *d = duration(parsed); err != nil || parsed != 0 && parsed < time.Millisecond {
		return fmt.Errorf(`invalid duration: %.40q is not a duration such as "10s"`, strings.Trim(string(b), `"`))
	}
	return nil
}

// checkBody is a check in the body of a registration.
type checkBody struct {
	catalog.Check
	serviceID string
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *checkBody) UnmarshalJSON(b []byte) error {
	return fieldMap{
		"ID": &c.ID, "CheckID": &c.ID, "Name": &c.Name, "Notes": &c.Notes, "ServiceID": &c.serviceID,
		"Status": &c.Initial, "DeregisterCriticalServiceAfter": (*duration)(&c.RemoveAfter),
		"TTL": (*duration)(&c.TTL), "HTTP": &c.HTTP, "TCP": &c.TCP,
		"Interval": (*duration)(&c.Interval), "Timeout": (*duration)(&c.Timeout),
		"Method": &c.Method, "Header": &c.Header, "TLSServerName": &c.TLSServerName, "TLSSkipVerify": &c.TLSSkipVerify,
		"SuccessBeforePassing": &c.SuccessBeforePassing, "FailuresBeforeWarning": &c.FailuresBeforeWarning,
		"FailuresBeforeCritical": &c.FailuresBeforeCritical, "DisableRedirects": nil,
		"Token": nil,
	}.withScope().decode(b)
}

// serviceFields adds to f the fields that a service has in both kinds of registration: with the agent (parseService),
// and through the catalog (externalService).
func serviceFields(d *catalog.Definition, f fieldMap) fieldMap {
	maps.Copy(f, fieldMap{
		"ID": &d.ID, "Address": &d.Address, "Port": &d.Port, "Tags": &d.Tags, "Meta": &d.Meta,
		"Weights": &d.Weights, "TaggedAddresses": &d.TaggedAddresses, "EnableTagOverride": &d.EnableTagOverride,
		"Token": nil, "Locality": nil,
	})
	return f.withScope()
}

// parseService returns the definition in the body of a registration.
func parseService(b []byte) (d catalog.Definition, _ error) {
	var first checkBody
	var checks []checkBody
	err := serviceFields(&d, fieldMap{"Name": &d.Name, "Check": &first, "Checks": &checks}).decode(b)
	if d.ID == "" {
		d.ID = d.Name
	}
	checks = slices.DeleteFunc(slices.Insert(checks, 0, first), func(c checkBody) bool {
		return reflect.ValueOf(c).IsZero()
	})
	for i, c := range checks {
		if c.ID == "" && len(checks) > 1 {
			c.ID = fmt.Sprintf("service:%s:%d", d.ID, i+1)
		} else if c.ID == "" {
			c.ID = "service:" + d.ID
		}
		if c.Name == "" {
			c.Name = fmt.Sprintf("Service '%s' check", d.Name)
		}
		d.Checks = append(d.Checks, c.Check)
	}
	return d, err
}
