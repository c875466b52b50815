package learners

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storehttp"
)

// passwordTimeouts multiplies the timeout of a login by password, because hashing the password takes processor time.
const passwordTimeouts = 3

// Login implements store.Authority: a learner checks the credentials.
func (c *Client) Login(ctx context.Context, proof store.Credentials, ttl time.Duration) (store.Login, error) {
	r := &request{method: http.MethodPost, path: "/auth/login", parameters: url.Values{"ttl": {ttl.String()}},
		header: http.Header{}, token: proof.Token}
	timeout := c.Timeout(0)
	switch {
	case proof.Token != "":
	case proof.Certificate != "":
		r.header.Set(storehttp.HeaderCertificate, url.PathEscape(proof.Certificate))
	case proof.HasPassword():
		(&http.Request{Header: r.header}).SetBasicAuth(proof.Name, proof.Password)
		timeout = min(passwordTimeouts*timeout, serve.MaxTimeout)
	}
	var login api.Login
	isAbandoned := false
	err := c.ask(ctx, askOptions{timeout: timeout}, func(at attempt) error {
		response, err := c.fetchOne(ctx, at, r)
		if err != nil {
			isAbandoned = ctx.Err() != nil && isTimeout(err)
			return err
		}
		return json.Unmarshal(response.Body, &login)
	})
	if isAbandoned && serve.CodeOf(err) == serve.Behind { // only an earlier learner was behind: see store.MayBeAGuess
		err = serve.NewError(serve.NoLearner, "no learner has checked the login in time", "try again")
	}
	if err != nil || !login.Enabled {
		return store.Login{}, err
	}
	return store.Login{Identity: kv.Identity{User: login.User, Generation: uint64(login.Generation)}, Root: login.Root,
		Token: login.Token, Until: login.Expires}, nil
}
