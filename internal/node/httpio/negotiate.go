package httpio

import (
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"
	"github.com/munnerz/goautoneg"
)

// BinaryForm is the media type of messages in the binary encoding of package paxos.
const BinaryForm = "application/x-paxos"

// Quality returns the weight, from 0 to 1, that an Accept header gives to a media type in lower case. Wildcards do not
// count: curl sends */*, and must get the plain form.
func Quality(accepted, mediaType string) float64 {
	for _, a := range goautoneg.ParseAccept(strings.ToLower(accepted)) {
		if a.Type+"/"+a.SubType == mediaType {
			return a.Q
		}
	}
	return 0
}

// WantsJSON reports whether one of the request's Accept headers names JSON.
func WantsJSON(c *gin.Context) bool {
	return slices.ContainsFunc(c.Request.Header.Values("Accept"), func(accepted string) bool {
		return Quality(accepted, "application/json") > 0
	})
}

// Prefers reports whether the request's Prefer header contains preference.
func Prefers(c *gin.Context, preference string) bool {
	for _, line := range c.Request.Header.Values("Prefer") {
		for item := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(item), preference) {
				return true
			}
		}
	}
	return false
}

// protocolPrefix is the common prefix of x-paxos/1, x-paxos-commands/1 and x-paxos-reads/1.
const protocolPrefix = "x-paxos"

// RequestedStream returns the x-paxos protocol in a request's Upgrade header, or "". It ignores other protocols
// (RFC 9110, section 7.8), because Java's client and curl --http2 offer HTTP/2 with every request.
func RequestedStream(r *http.Request) string {
	for _, line := range r.Header["Upgrade"] {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.TrimSpace(name)
			if len(name) >= len(protocolPrefix) && strings.EqualFold(name[:len(protocolPrefix)], protocolPrefix) {
				return name
			}
		}
	}
	return ""
}

// RequestsStream reports whether a request asks for an x-paxos stream of any version. If so, it removes all other
// protocols from the Upgrade header.
func RequestsStream(c *gin.Context) bool {
	name := RequestedStream(c.Request)
	if name == "" {
		return false
	}
	c.Request.Header.Set("Upgrade", name)
	return true
}
