package cli

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"path"
	"strings"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/wire/nodeclient"
)

// endpoints are the addresses of client services, as the user gave them.
type endpoints struct {
	list   []string
	source string // the flag or variable that they came from
	secure bool   // addresses without a scheme use https
}

// parse parses an address. bare is its scheme and host, without a path.
func (e endpoints) parse(address string) (u *url.URL, bare string, err error) {
	if !strings.Contains(address, "://") {
		scheme := "http://"
		if e.secure {
			scheme = "https://"
		}
		address = scheme + address
	}
	if u, err = url.Parse(address); err != nil {
		// Do not quote the address, which may contain a password.
		return nil, "", exit.Usagef("%s: an address is neither host:port nor a URL", e.source)
	}
	return u, u.Scheme + "://" + u.Host, nil
}

// checkForm rejects addresses with a query or a fragment.
func (e endpoints) checkForm() error {
	for _, address := range e.list {
		u, bare, err := e.parse(address)
		if err != nil {
			return err
		}
		if strings.ContainsAny(address, "?#") {
			return exit.Errorf(exit.Usage, "without it: "+bare,
				"%s: %s is a page or a request, not the address of a client service; no request was sent", e.source,
				u.Redacted())
		}
	}
	return nil
}

// checkPrefixes rejects an address with a path under which no node answers. With http://127.0.0.1:6001/kv, for example,
// the key "color" would become "kv/color". If all addresses have a path and none answers at all, it returns the last
// one's error.
func (e endpoints) checkPrefixes(ctx context.Context, c *nodeclient.Client) error {
	var silent error
	answered := false
	for _, address := range e.list {
		u, bare, err := e.parse(address)
		if err != nil {
			return err
		}
		prefix := strings.Trim(u.Path, "/")
		if prefix == "" {
			answered = true // an address without a path is not checked
			continue
		}
		health, err := c.Health(ctx, address)
		switch {
		case errors.As(err, new(*client.Silence)):
			silent = err
			continue
		case health.Node == "" && !refusedByProxy(err, prefix):
			return exit.Errorf(exit.Usage,
				"without the path: "+bare+"; use a path only for a proxy in front of the client service",
				"%s: no client service answers under the path /%s of %s; nothing was changed", e.source, prefix, u.Redacted())
		}
		answered = true
	}
	if answered {
		return nil
	}
	return silent
}

// refusedByProxy reports whether a proxy, not a node, refused /health. A proxy may forward only some paths.
func refusedByProxy(err error, prefix string) bool {
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return problem.Kind() == ""
	}
	// Under the prefix /kv, a node answers with the value of the key "health", which need not be JSON.
	var typeErr *json.UnmarshalTypeError
	return (errors.As(err, new(*json.SyntaxError)) || errors.As(err, &typeErr)) && path.Base(prefix) != "kv"
}
