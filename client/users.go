package client

import (
	"context"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"time"
)

// Login exchanges the Client's password or certificate for a token that is valid for ttl; 0 means
// an hour. It returns [ErrDenied] if the credentials are wrong.
func (c *Client) Login(ctx context.Context, ttl time.Duration) (l Login, err error) {
	query := url.Values{}
	if ttl != 0 {
		query.Set("ttl", ttl.String())
	}
	req := request{method: http.MethodPost, path: "/auth/login", query: query, idempotent: true, acceptsTimeout: true}
	return l, c.retry(ctx, req, &l)
}

// Logout ends the Client's token (see [WithToken]) in the whole cluster, with the watches that use it. A token that
// has ended already is not an error. After an error, the token may still be valid.
func (c *Client) Logout(ctx context.Context) (l Logout, err error) {
	req := request{method: http.MethodPost, path: "/auth/logout", write: true, idempotent: true, acceptsTimeout: true}
	err = c.retry(ctx, req, &l)
	refusal := err
	if errors.Is(err, ErrUnknown) { // an attempt whose answer was lost may have ended the token
		_, refusal = c.Login(ctx, 0)
	}
	if p, ok := errors.AsType[*Problem](refusal); ok && p.Status == http.StatusUnauthorized {
		return l, nil
	}
	return l, err
}

// RevokeCertificate ends a user's certificate, every other certificate for the same key, and the tokens that were
// issued for them. It returns [ErrBadRequest] for the certificate of an operator or a node.
func (c *Client) RevokeCertificate(ctx context.Context, certificate *x509.Certificate,
	opts ...WriteOption) (r UsersChanged, err error) {
	body := map[string][]byte{"certificate": certificate.Raw}
	return r, c.sendJSON(ctx, http.MethodPost, "/auth/revoke", body, opts, &r)
}

// Auth reports whether authentication is enabled, and who the caller is.
func (c *Client) Auth(ctx context.Context, opts ...ReadOption) (a Auth, err error) {
	return a, c.retry(ctx, c.readRequest("/auth", opts), &a)
}

// EnableAuth makes the store authenticate and authorise every call. It returns [ErrConflict] unless
// a user root with the role root exists.
func (c *Client) EnableAuth(ctx context.Context, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeRequest(http.MethodPost, "/auth/enable", nil, opts), &r)
}

// DisableAuth turns authentication off, so that anybody may do anything.
func (c *Client) DisableAuth(ctx context.Context, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeRequest(http.MethodPost, "/auth/disable", nil, opts), &r)
}

func userPath(name string) string { return "/auth/users/" + url.PathEscape(name) }
func rolePath(name string) string { return "/auth/roles/" + url.PathEscape(name) }

func passwordBody(password string) any {
	if password == "" {
		return map[string]bool{"no_password": true}
	}
	return map[string]string{"password": password}
}

// AddUser adds a user with the password secret. If secret is empty, the user needs a certificate
// with that name. AddUser returns [ErrConflict] if the user exists.
func (c *Client) AddUser(ctx context.Context, name, secret string, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.sendJSON(ctx, http.MethodPut, userPath(name), passwordBody(secret), opts, &r)
}

// SetPassword changes a user's password and invalidates the user's tokens. It needs the role root, or a Client that
// logs in with that user's current password ([WithUser]). See also [KeepOldPassword].
func (c *Client) SetPassword(ctx context.Context, name, secret string, opts ...WriteOption) (r UsersChanged,
	err error) {
	return r, c.sendJSON(ctx, http.MethodPut, userPath(name)+"/password", passwordBody(secret), opts, &r)
}

// KeepOldPassword makes [Client.SetPassword] keep the user's present password and tokens valid for a time of 1s to
// 720h, so that programs can move to the new password without an outage. A SetPassword without this option ends them
// earlier. While a user has two passwords, a SetPassword with it returns [ErrConflict].
func KeepOldPassword(d time.Duration) WriteOption {
	return writeOption(func(w *writeOptions) { w.keepOld = &d })
}

// DeleteUser deletes a user.
func (c *Client) DeleteUser(ctx context.Context, name string, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeRequest(http.MethodDelete, userPath(name), nil, opts), &r)
}

// GrantRole gives a user a role.
func (c *Client) GrantRole(ctx context.Context, user, role string, opts ...WriteOption) (r UsersChanged, err error) {
	path := userPath(user) + "/roles/" + url.PathEscape(role)
	return r, c.write(ctx, writeRequest(http.MethodPut, path, nil, opts), &r)
}

// RevokeRole removes a role from a user. It returns [ErrNotFound] if the user does not have the role.
func (c *Client) RevokeRole(ctx context.Context, user, role string, opts ...WriteOption) (r UsersChanged, err error) {
	path := userPath(user) + "/roles/" + url.PathEscape(role)
	return r, c.write(ctx, writeRequest(http.MethodDelete, path, nil, opts), &r)
}

// AddRole adds a role without permissions.
func (c *Client) AddRole(ctx context.Context, name string, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeRequest(http.MethodPut, rolePath(name), nil, opts), &r)
}

// DeleteRole deletes a role and removes it from its users.
func (c *Client) DeleteRole(ctx context.Context, name string, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeRequest(http.MethodDelete, rolePath(name), nil, opts), &r)
}

// GrantPermission gives a role access to a key or a range. It replaces the role's permission for
// the same key or range.
func (c *Client) GrantPermission(ctx context.Context, role string, p Permission, opts ...WriteOption) (r UsersChanged,
	err error) {
	p.KeyBase64, p.EndBase64 = "", "" // p may come from an answer, with Key or End changed since
	p = p.Shown()
	return r, c.sendJSON(ctx, http.MethodPut, rolePath(role)+"/permissions", p, opts, &r)
}

// RevokePermission removes a role's permission for exactly this key or range. It ignores p.Access.
func (c *Client) RevokePermission(ctx context.Context, role string, p Permission, opts ...WriteOption) (r UsersChanged,
	err error) {
	req := writeRequest(http.MethodDelete, rolePath(role)+"/permissions", nil, opts)
	req.query.Set("key", p.Key)
	if p.End != "" {
		req.query.Set("end", p.End)
	}
	if p.Prefix {
		req.query.Set("prefix", "")
	}
	return r, c.write(ctx, req, &r)
}

// Users lists the names of all users.
func (c *Client) Users(ctx context.Context, opts ...ReadOption) (u Users, err error) {
	return u, c.retry(ctx, c.readRequest("/auth/users", opts), &u)
}

// User returns a user's roles, or [ErrNotFound].
func (c *Client) User(ctx context.Context, name string, opts ...ReadOption) (u User, err error) {
	return u, c.retry(ctx, c.readRequest(userPath(name), opts), &u)
}

// Roles lists the names of all roles.
func (c *Client) Roles(ctx context.Context, opts ...ReadOption) (r Roles, err error) {
	return r, c.retry(ctx, c.readRequest("/auth/roles", opts), &r)
}

// Role returns a role's permissions, or [ErrNotFound].
func (c *Client) Role(ctx context.Context, name string, opts ...ReadOption) (r Role, err error) {
	return r, c.retry(ctx, c.readRequest(rolePath(name), opts), &r)
}
