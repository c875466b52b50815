package storeio

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/paxos"
)

func loginJSON(l store.Login) api.Login {
	if l.User == "" {
		return api.Login{}
	}
	return api.Login{
		Enabled:     true,
		User:        l.User,
		Generation:  paxos.Number(l.Generation),
		Root:        l.Root,
		Token:       l.Token,
		Expires:     l.Until.UTC(),
		KeyID:       paxos.Number(l.Key),
		OldPassword: l.IsOldPassword,
	}
}

// parseTTL parses the lifetime of a login; 0 stands for the default.
func parseTTL(c *gin.Context) (time.Duration, error) {
	text := c.DefaultQuery("ttl", "0s")
	ttl, err := time.ParseDuration(text)
	if err != nil || ttl < 0 || ttl > store.MaxTTL {
		return 0, httpio.BadRequest(fmt.Errorf("parameter ttl: %.40q is not a duration from 0s to %v", text,
			store.MaxTTL),
			"for example 12h")
	}
	return ttl, nil
}

// UserName reads the name of a user or a role in the path.
func UserName(c *gin.Context, parameter string) (string, error) {
	name, err := PathText(c.Param(parameter), parameter)
	if err == nil {
		err = kv.CheckUserName(name)
	}
	if err != nil {
		return "", httpio.BadRequest(err, "")
	}
	return name, nil
}

// PermissionJSON converts a permission to its JSON type.
func PermissionJSON(p kv.Permission) api.Permission {
	out := api.Permission{Key: p.Key, End: p.End, Access: p.Access.String()}
	if p.End != "" && kv.Prefix(p.Key) == p.Span {
		out.End, out.Prefix = "", true
	}
	if p.Span == kv.Prefix("") {
		out = api.Permission{Prefix: true, Access: out.Access}
	}
	out.KeyBase64, out.EndBase64 = api.BinaryKey(out.Key), api.BinaryKey(out.End)
	return out
}

// ReadSpan returns the span of a key, of the range up to end, or of a prefix.
func ReadSpan(key, end string, prefix bool) (kv.Span, error) {
	switch {
	case prefix && end != "":
		return kv.Span{}, fmt.Errorf("end and prefix exclude each other")
	case prefix:
		return kv.Prefix(key), nil
	case key == "":
		return kv.Span{}, fmt.Errorf("a key is needed, or prefix for all keys")
	}
	return kv.Span{Key: key, End: end}, nil
}

// ReadPermission reads a permission in JSON.
func ReadPermission(p api.Permission) (kv.Permission, error) {
	key, keyErr := api.ReadKey("key", p.Key, p.KeyBase64)
	end, endErr := api.ReadKey("end", p.End, p.EndBase64)
	span, err := ReadSpan(key, end, p.Prefix)
	if err = cmp.Or(keyErr, endErr, err); err != nil {
		return kv.Permission{}, err
	}
	for _, access := range []kv.Access{kv.MayRead, kv.MayWrite, kv.MayReadWrite} {
		if access.String() == p.Access {
			return kv.Permission{Span: span, Access: access}, nil
		}
	}
	return kv.Permission{}, fmt.Errorf("access %.40q is not read, write or readwrite", p.Access)
}

// PostLogin answers POST /auth/login with the caller's identity and a token.
func (e *Endpoint) PostLogin(c *gin.Context) error {
	ttl, err := parseTTL(c)
	if err != nil {
		return err
	}
	if ttl == store.SharedToken && !e.IsForwarded(c) { // only a client service asks for a shared token
		ttl = store.DefaultTTL
	}
	proof := CredentialsOf(c.Request)
	// A client service logs in for many users, and limits their wrong passwords itself, so a learner does not limit it
	// again: an empty Host turns the limit off. Without certificates, a learner cannot tell a client service from other
	// callers.
	if e.Settings.Role == paxos.LearnerRole &&
		(!e.Settings.TLS.ForNodes() || httpio.Peer(c.Request.Context()).HasRole(paxos.ClientRole)) {
		proof.Host = ""
	}
	login, err := e.Logins.NewToken(c.Request.Context(), proof, ttl)
	if err != nil {
		return err
	}
	setCaller(c, caller{Caller: origin(c.Request).As(login)})
	c.Header("Cache-Control", "no-store")
	return Reply(c, http.StatusOK, loginJSON(login))
}
