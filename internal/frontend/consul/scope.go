package consul

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// A store is one datacenter, with one namespace and one partition, and it has no peers. Their names are Consul's
// defaults. A request for any other is refused, because it would read or change the wrong data.
const (
	datacenter   = "dc1"
	defaultScope = "default"
)

// scopeParameters has the accepted values of each parameter that selects data elsewhere.
var scopeParameters = map[string][]string{
	"dc":             {datacenter},
	"datacenter":     {datacenter},
	"ns":             {defaultScope, "*"},
	"namespace":      {defaultScope, "*"},
	"partition":      {defaultScope},
	"peer":           nil,
	"sameness-group": nil,
}

// checkScope refuses a value of one of the scopeParameters that names something other than this store.
func checkScope(parameter, value string) error {
	own := scopeParameters[parameter]
	if value == "" || slices.Contains(own, strings.ToLower(value)) {
		return nil
	} else if own == nil {
		return badRequest("Invalid %s: this store has none, so it has no %.40q; nothing was changed", parameter, value)
	}
	return badRequest("Invalid %s: this store has no %.40q, only %s; nothing was changed", parameter, value, own[0])
}

func checkScopeOf(query url.Values, header http.Header) error {
	for parameter, values := range query {
		if _, selects := scopeParameters[parameter]; selects {
			for _, value := range values {
				if err := checkScope(parameter, value); err != nil {
					return err
				}
			}
		}
	}
	return cmp.Or(checkScope("ns", header.Get("X-Consul-Namespace")),
		checkScope("partition", header.Get("X-Consul-Partition")))
}

// scopeField decodes a field of a body by calling checkScope on it. Its own value is the name of the parameter.
type scopeField string

// UnmarshalJSON implements json.Unmarshaler.
func (f *scopeField) UnmarshalJSON(b []byte) error {
	return checkScope(string(*f), strings.Trim(string(b), `"`))
}

// withScope adds the fields Namespace and Partition.
func (f fieldMap) withScope() fieldMap {
	f["Namespace"], f["Partition"] = new(scopeField("ns")), new(scopeField("partition"))
	return f
}

// bodyScope holds the scope fields of a body that is decoded into a struct instead of a fieldMap.
type bodyScope struct{ Datacenter, Namespace, Partition string }

func (s bodyScope) check() error {
	return cmp.Or(checkScope("dc", s.Datacenter), checkScope("ns", s.Namespace), checkScope("partition", s.Partition))
}
