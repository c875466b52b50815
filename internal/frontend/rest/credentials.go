package rest

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/security/certs"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

const passwordHint = `for example {"password": "…"}, or {"no_password": true} for a user with a certificate`

// passwordHash reads a password from the body, and returns its hash, or "" for no_password.
func passwordHash(c *gin.Context) (string, error) {
	var request struct {
		Password   string `json:"password"`
		NoPassword bool   `json:"no_password"`
	}
	if err := httpio.ReadJSON(c, httpio.SmallRequestBytes, &request, passwordHint); err != nil {
		return "", err
	}
	switch {
	case request.NoPassword == (request.Password != ""):
		return "", httpio.BadRequest(errors.New("exactly one of password and no_password is needed"), passwordHint)
	case request.NoPassword:
		return "", nil
	}
	return store.HashPassword(c.Request.Context(), request.Password)
}

// isRoot reports whether the caller may change all users. The state machine checks that too, but only after the costly
// hash of a password.
func (s *storeWriter) isRoot(c *gin.Context) (bool, error) {
	caller := storeio.CallerOf(c)
	if caller.User == "" || caller.User == kv.Root {
		return true, nil
	}
	login, err := s.Logins.NewToken(c.Request.Context(), store.Credentials{Token: caller.Token}, store.SharedToken)
	return login.User == "" || login.Root, err
}

// refuseChange audits a change that only root may make, and returns its refusal.
func (s *storeWriter) refuseChange(c *gin.Context, command any) *serve.Error {
	caller := storeio.CallerOf(c)
	denied := store.FailureError(kv.NotRoot(caller.User))
	s.store.AuditRefusal(caller, kv.Encode(command), denied)
	return denied
}

// putUser answers PUT /auth/users/NAME.
func (s *storeWriter) putUser(c *gin.Context) (err error) {
	var user kv.AddUser
	if user.Name, err = storeio.UserName(c, "name"); err != nil {
		return err
	}
	if isRoot, err := s.isRoot(c); err != nil {
		return err
	} else if !isRoot {
		return s.refuseChange(c, user)
	}
	if user.Hash, err = passwordHash(c); err != nil {
		return err
	}
	return s.changeUsers(c, user)
}

// putPassword answers PUT /auth/users/NAME/password. A user without the role root may set their own password, but only
// by logging in with the current one: a stolen token or certificate must not take over the account.
func (s *storeWriter) putPassword(c *gin.Context) (err error) {
	var change kv.ChangePassword
	if change.Name, err = storeio.UserName(c, "name"); err != nil {
		return err
	}
	if change.KeepOld, err = parseKeepOld(c); err != nil {
		return err
	}
	isRoot, err := s.isRoot(c)
	switch caller := storeio.CallerOf(c); {
	case err != nil:
		return err
	case isRoot:
	case caller.User != change.Name:
		return s.refuseChange(c, change)
	case !storeio.CredentialsOf(c.Request).HasPassword():
		denied := s.refuseChange(c, change)
		denied.Hint = "nothing was changed; to set your own password, give the current one: curl -u NAME, or " +
			"paxosctl user passwd NAME --user NAME"
		return denied
	default:
		change.Proof = caller.Generation
	}
	if change.Hash, err = passwordHash(c); err != nil {
		return err
	}
	return s.changeUsers(c, change)
}

func parseKeepOld(c *gin.Context) (paxos.LogTime, error) {
	const limit = time.Duration(kv.MaxKeepOld) * time.Millisecond
	text, given := c.GetQuery("keep_old")
	if !given {
		return 0, nil
	}
	keep, err := time.ParseDuration(text)
	if err != nil || keep < time.Second || keep > limit {
		return 0, httpio.BadRequest(
			fmt.Errorf("parameter keep_old: %.40q is not a duration from 1s to %v", text, limit), "for example 24h")
	}
	return paxos.LogTime(keep.Milliseconds()), nil
}

// postLogout answers POST /auth/logout. It ends the caller's token, or all tokens of the user if that one has no id, or
// the state has no room for it.
func (s *storeWriter) postLogout(c *gin.Context) error {
	call, err := s.parseUnconditional(c, "")
	switch {
	case err != nil:
		return err
	case storeio.CredentialsOf(c.Request).Token == "":
		return httpio.BadRequest(errors.New("only a token can be logged out"), "send it as Authorization: Bearer "+
			"TOKEN; paxosctl user passwd ends a password, and paxosctl certs revoke a certificate")
	}
	call.Key = "" // a second logout is refused anyway, and this one may take two commands
	if call.Caller.User == "" {
		// The cache may go on saying for a second that users are disabled, so ask a learner.
		login, err := s.Logins.NewToken(c.Request.Context(), storeio.CredentialsOf(c.Request), store.SharedToken)
		if err != nil {
			return err
		} else if login.User == "" { // users are disabled, which has ended all tokens
			return storeio.Reply(c, http.StatusOK, api.Logout{})
		}
		call.Caller = call.Caller.As(login)
	}
	end := kv.EndToken{User: call.Caller.User, Token: call.Caller.Credential.Token, Now: store.Now()}
	if _, err = s.submitChange(c, call, end); serve.CodeOf(err) == kv.FailUsers {
		end.Token = kv.TokenID{}
		_, err = s.submitChange(c, call, end)
	}
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, api.Logout{All: end.Token == kv.TokenID{}})
}

// maxCertificateBytes bounds the body of POST /auth/revoke.
const maxCertificateBytes = 64 << 10

// postRevoke answers POST /auth/revoke.
func (s *storeWriter) postRevoke(c *gin.Context) error {
	const hint = `for example {"certificate": "MIIB…"}, with the base64 between the lines BEGIN and END of its file`
	var request struct {
		Certificate []byte `json:"certificate"`
	}
	if err := httpio.ReadJSON(c, maxCertificateBytes, &request, hint); err != nil {
		return err
	}
	certificate, err := x509.ParseCertificate(request.Certificate)
	if err != nil {
		return httpio.BadRequest(fmt.Errorf("field certificate: %w", err), hint)
	}
	names := certs.NamesIn(certificate, s.Settings.Name)
	if names.User == "" || certificate.IsCA {
		return httpio.BadRequest(errors.New("only the certificate of a user can be revoked"), "nothing was changed; "+
			"to end that of an operator or a node, replace the authority: see paxosctl certs renew --help")
	}
	return s.changeUsers(c, kv.RevokeCertificate{User: names.User, Key: names.Stamp.Key, Now: store.Now()})
}
