package httpio

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"
)

// Quality gives the weight, from 0 to 1, that an Accept header gives to a media
// type by its name; 0 if it does not name it, or refuses it (RFC 9110, section
// 12.4.2). Kind is in lower case.
func Quality(accepted, kind string) float64 {
	for one := range strings.SplitSeq(accepted, ",") {
		name, parameters, _ := strings.Cut(one, ";")
		if !strings.EqualFold(strings.TrimSpace(name), kind) {
			continue
		}
		for parameters != "" {
			var parameter string
			parameter, parameters, _ = strings.Cut(parameters, ";")
			if name, value, ok := strings.Cut(strings.TrimSpace(parameter), "="); ok && strings.EqualFold(name, "q") {
				q, err := strconv.ParseFloat(value, 64)
				if err != nil {
					return 1
				}
				return min(max(q, 0), 1)
			}
		}
		return 1
	}
	return 0
}

// WantsJSON is NamesJSON for all Accept headers of a request.
func WantsJSON(c *gin.Context) bool {
	return slices.ContainsFunc(c.Request.Header.Values("Accept"), NamesJSON)
}

// NamesJSON reports whether an Accept header takes JSON by its name.
func NamesJSON(accepted string) bool { return Quality(accepted, "application/json") > 0 }

// Prefers reports whether the header Prefer has a preference.
func Prefers(c *gin.Context, preference string) bool {
	for _, line := range c.Request.Header.Values("Prefer") {
		for one := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(one), preference) {
				return true
			}
		}
	}
	return false
}

// ourProtocols begin so: x-paxos/1, x-paxos-commands/1, x-paxos-reads/1.
const ourProtocols = "x-paxos"

// StreamAsked gives the protocol of ours that a request's Upgrade offers, ""
// for none. What else it offers is ignored (RFC 9110, section 7.8): Java's client
// and curl --http2 offer HTTP/2 with every request.
func StreamAsked(r *http.Request) string {
	for _, line := range r.Header["Upgrade"] {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.TrimSpace(name)
			if len(name) >= len(ourProtocols) && strings.EqualFold(name[:len(ourProtocols)], ourProtocols) {
				return name
			}
		}
	}
	return ""
}

// AsksStream reports whether a request is for a stream of ours, of whichever
// version, and leaves that protocol alone in the header Upgrade.
func AsksStream(c *gin.Context) bool {
	name := StreamAsked(c.Request)
	if name == "" {
		return false
	}
	c.Request.Header.Set("Upgrade", name)
	return true
}
