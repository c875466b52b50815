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
)

type endpoints struct {
	list   []string
	source string // "--endpoints", or the variable
	secure bool   // those without http:// are https
}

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

// checkPrefixes rejects a path under which no node answers. With http://127.0.0.1:6001/kv, the key color would become
// kv/color.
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
			heard = true // not checked
			continue
		}
		health, err := c.Health(ctx, address)
		switch {
		case errors.As(err, new(*client.Silence)):
			silent = err
			continue
		case health.Node == "" && !foreign(err, prefix):
			return exit.Errorf(exit.Usage,
				"without the path: "+bare+"; use a path only for a proxy in front of the client service",
				"%s: no client service answers under the path /%s of %s; nothing was changed", e.source, prefix, u.Redacted())
		}
		heard = true
	}
	if heard {
		return nil
	}
	return silent
}

// foreign reports whether a proxy, not a node, refused /health. A proxy may forward only some paths.
func foreign(err error, prefix string) bool {
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return problem.Kind() == ""
	}
	// Under /kv a node shows the key "health".
	var kind *json.UnmarshalTypeError
	return (errors.As(err, new(*json.SyntaxError)) || errors.As(err, &kind)) && path.Base(prefix) != "kv"
}
