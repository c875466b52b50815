package learners

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"paxos/client"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storehttp"
	"paxos/kv"
)

// passwordTimeouts is how many times longer than a read a password may take: its hash needs a processor.
const passwordTimeouts = 3

// Login implements store.Authority: a learner checks the credentials.
func (c *Client) Login(ctx context.Context, proof store.Credentials, ttl time.Duration) (store.Login, error) {
	request, timeout := http.Request{Header: http.Header{}}, c.Timeout(0)
	switch {
	case proof.Token != "":
		request.Header.Set("Authorization", "Bearer "+proof.Token)
	case proof.Certificate != "":
		request.Header.Set(storehttp.HeaderCertificate, url.PathEscape(proof.Certificate))
	case proof.HasPassword():
		request.SetBasicAuth(proof.Name, proof.Password)
		timeout = min(passwordTimeouts*timeout, serve.MaxTimeout)
	}
	ask := Question{Method: http.MethodPost, Header: request.Header, Timeout: timeout, login: true,
		Path: WithTimeout("/auth/login", url.Values{"ttl": {ttl.String()}})}
	var login client.Login
	if err := c.get(ctx, ask, &login); err != nil || !login.Enabled {
		return store.Login{}, err
	}
	return store.Login{Identity: kv.Identity{User: login.User, Generation: uint64(login.Generation)}, Root: login.Root,
		Token: login.Token, Until: login.Expires}, nil
}
