package cli

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"path"
	"strings"

	"paxos/client"
	"paxos/internal/ctl/exit"
)

// endpoints are the addresses of client services, and who named them.
type endpoints struct {
	list   []string
	source string // "--endpoints", or the variable
	secure bool   // those without http:// are https
}

// parse gives the parts of an address, and the address without a path.
func (e endpoints) parse(address string) (u *url.URL, bare string, err error) {
	if !strings.Contains(address, "://") {
		scheme := "http://"
		if e.secure {
			scheme = "https://"
		}
		address = scheme + address
	}
	if u, err = url.Parse(address); err != nil {
		// which may have a password
		return nil, "", exit.Usagef("%s: an address is neither host:port nor a URL", e.source)
	}
	return u, u.Scheme + "://" + u.Host, nil
}

// checkForm refuses the addresses of pages and requests.
func (e endpoints) checkForm() error {
	for _, address := range e.list {
		u, bare, err := e.parse(address)
		if err != nil {
			return err
		}
		if strings.ContainsAny(address, "?#") {
			return exit.Errorf(exit.Usage, "without it: "+bare,
				"%s: %s is a page or a request, and no address of a client service; nothing was asked of anybody", e.source, u.Redacted())
		}
	}
	return nil
}

// checkPrefixes refuses addresses that were copied with a part of a request: under
// http://127.0.0.1:6001/kv the key color would be kv/color. A path is the prefix of
// a proxy if a node answers there.
func (e endpoints) checkPrefixes(ctx context.Context, c *client.Client) error {
	var silent error
	heard := false
	for _, address := range e.list {
		u, bare, err := e.parse(address)
		if err != nil {
			return err
		}
		prefix := strings.Trim(u.Path, "/")
		if prefix == "" {
			heard = true // or will be: nobody was asked
			continue
		}
		health, err := c.Health(ctx, address)
		switch {
		case errors.As(err, new(*client.Silence)):
			silent = err
			continue
		case health.Node == "" && !foreign(err, prefix):
			return exit.Errorf(exit.Usage,
				"without the path: "+bare+"; a path is the prefix of a proxy before the client service",
				"%s: no client service answers under the path /%s of %s; nothing was changed", e.source, prefix, u.Redacted())
		}
		heard = true
	}
	if heard {
		return nil
	}
	return silent
}

// foreign reports whether something else than a node has refused to tell its
// health: a proxy may pass on less than all paths.
func foreign(err error, prefix string) bool {
	var problem *client.Problem
	if errors.As(err, &problem) {
		return problem.Kind() == ""
	}
	// Under /kv a node shows the key "health".
	var syntax *json.SyntaxError
	var kind *json.UnmarshalTypeError
	return (errors.As(err, &syntax) || errors.As(err, &kind)) && path.Base(prefix) != "kv"
}
