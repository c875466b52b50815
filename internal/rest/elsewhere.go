package rest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"paxos/gossip"
	"paxos/internal/rest/relay"
	"paxos/internal/rest/writes"
	"paxos/internal/router"
	"paxos/paxos"
)

// addressesInHint bounds how many client services a hint names.
const addressesInHint = 3

// clientServiceHint gives a function that begins the hint for a request which this
// role refuses and client services take; of other requests it gives "".
func (s *Server) clientServiceHint() func(*http.Request) string {
	if s.Settings.Role == paxos.ClientRole {
		return func(*http.Request) string { return "" }
	}
	theirs := newTable(nil, func(class, string) []router.HandlerFunc { return nil }) // never served
	clientRoutes(theirs, &writes.Server{}, &relay.Relay{}, nil)
	return func(r *http.Request) string {
		if !slices.ContainsFunc(theirs.Routes(), func(route router.Route) bool {
			return route.Method == r.Method && covers(route.Path, r.URL.EscapedPath())
		}) {
			return ""
		}
		hint := fmt.Sprintf("this is a node of the role %s; client services take %s %s", s.Settings.Role, r.Method,
			r.URL.Path)
		if list := s.clientServices(); len(list) > 0 {
			hint += ", for example at " + strings.Join(list, " or ")
		}
		return hint + "; "
	}
}

// clientServices gives the addresses of some client services that gossip knows.
func (s *Server) clientServices() (list []string) {
	for _, m := range s.parts.Gossip.Members() {
		if m.Role == paxos.ClientRole && m.State == gossip.Alive && m.REST != "" && len(list) < addressesInHint {
			list = append(list, m.REST)
		}
	}
	return list
}

// covers reports whether a path is one of a route's, whose :name stands for one
// segment and *name for the rest.
func covers(route, path string) bool {
	segments := strings.Split(path, "/")
	for i, want := range strings.Split(route, "/") {
		switch {
		case strings.HasPrefix(want, "*"):
			return i < len(segments)
		case i >= len(segments), want != segments[i] && (!strings.HasPrefix(want, ":") || segments[i] == ""):
			return false
		}
	}
	return len(segments) == strings.Count(route, "/")+1
}
