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
	"paxos/internal/security/tokens"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// passwordTimeouts multiplies the timeout of a login by password, because hashing the password takes processor time.
const passwordTimeouts = 3

// Login implements store.Authority: a learner checks the credentials.
func (c *Client) Login(ctx context.Context, proof store.Credentials, ttl time.Duration) (store.Login, error) {
	r := &request{method: http.MethodPost, path: "/auth/login", parameters: url.Values{"ttl": {ttl.String()}},
		header: http.Header{}, token: proof.Token}
	timeout := c.node.Timeout(0)
	switch {
	case proof.Token != "":
	case proof.Certificate != "":
		r.header.Set(storeio.HeaderCertificate, url.PathEscape(proof.Certificate))
		r.header.Set(storeio.HeaderStamp, proof.Stamp.String())
	case proof.HasPassword():
		(&http.Request{Header: r.header}).SetBasicAuth(proof.Name, proof.Password)
		timeout = min(passwordTimeouts*timeout, serve.MaxTimeout)
	}
	var answer api.Login
	version := c.node.Version() // the learner's is rarely lower
	err := c.ask(ctx, askOptions{timeout: timeout}, func(at attempt) error {
		response, err := c.fetchOne(ctx, at, r)
		if err != nil {
			return err
		}
		return json.Unmarshal(response.Body, &answer)
	})
	if err != nil || !answer.Enabled {
		return store.Login{}, err
	}
	login := store.Login{
		Identity:      kv.Identity{User: answer.User, Generation: uint64(answer.Generation)},
		Root:          answer.Root,
		Token:         answer.Token,
		Until:         answer.Expires,
		Key:           tokens.KeyID(answer.KeyID),
		FromToken:     proof.Token != "",
		IsOldPassword: answer.OldPassword,
		Provisional:   version < paxos.CredentialsVersion,
	}
	if claims, err := tokens.Unverified(answer.Token); err == nil { // a locked learner answers without a real token
		login.Credential = claims.Credential
	}
	if proof.Certificate != "" { // below paxos.CredentialsVersion the token lacks this, and a watch may last longer
		login.Credential.Certificate = proof.Stamp.Key
	}
	return login, nil
}
