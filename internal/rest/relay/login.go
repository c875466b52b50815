package relay

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"paxos/client"
	"paxos/internal/httpbase"
	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
)

// passwordTimeouts is how many times longer than a read a password may take: its hash needs a processor.
const passwordTimeouts = 3

// Login implements store.Authority: a learner checks the credentials.
func (r *Relay) Login(ctx context.Context, c store.Credentials, ttl time.Duration) (store.Login, error) {
	if r.Version() == paxos.FirstVersion {
		return store.Login{}, nil // there can be no users
	}
	request, timeout := http.Request{Header: http.Header{}}, r.Timeout(0)
	switch {
	case c.Token != "":
		request.Header.Set("Authorization", "Bearer "+c.Token)
	case c.Certificate != "":
		request.Header.Set(httpbase.HeaderCertificate, url.PathEscape(c.Certificate))
	case c.HasPassword():
		request.SetBasicAuth(c.Name, c.Password)
		timeout = min(passwordTimeouts*timeout, store.MaxTimeout)
	}
	got, err := r.ask(ctx, question{method: http.MethodPost, header: request.Header, timeout: timeout,
		path: func(share time.Duration) string {
			return "/auth/login?" + url.Values{"ttl": {ttl.String()}, "timeout": {share.String()}}.Encode()
		}})
	if err != nil {
		return store.Login{}, err
	}
	var login client.Login
	if err := got.decode(&login); err != nil || !login.Enabled {
		return store.Login{}, err
	}
	return store.Login{Identity: kv.Identity{User: login.User, Generation: uint64(login.Generation)}, Root: login.Root,
		Token: login.Token, Until: login.Expires}, nil
}
