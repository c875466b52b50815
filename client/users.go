package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// Login gives a token that stands for the user's name and password, or certificate, for
// so long; 0 is an hour. ErrDenied: the store does not know them.
func (c *Client) Login(ctx context.Context, ttl time.Duration) (l Login, err error) {
	query := url.Values{}
	if ttl != 0 {
		query.Set("ttl", ttl.String())
	}
	return l, c.persist(ctx, ask{method: http.MethodPost, path: "/auth/login", query: query, repeat: true, timed: true},
		&l)
}

// Auth tells whether the store needs users, and who the caller is.
func (c *Client) Auth(ctx context.Context, opts ...ReadOption) (a Auth, err error) {
	return a, c.persist(ctx, c.readAsk("/auth", opts), &a)
}

// EnableAuth makes every call need a user who may do it. There must be a user root with
// the role root (ErrConflict).
func (c *Client) EnableAuth(ctx context.Context, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeAsk(http.MethodPost, "/auth/enable", nil, opts), &r)
}

// DisableAuth lets everybody do everything again.
func (c *Client) DisableAuth(ctx context.Context, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeAsk(http.MethodPost, "/auth/disable", nil, opts), &r)
}

func userPath(name string) string { return "/auth/users/" + url.PathEscape(name) }
func rolePath(name string) string { return "/auth/roles/" + url.PathEscape(name) }

// password is the body that sets one; "" stands for none: then only a certificate helps.
func password(password string) any {
	if password == "" {
		return map[string]bool{"no_password": true}
	}
	return map[string]string{"password": password}
}

// AddUser adds a user. Without a password they need a certificate with their name.
// ErrConflict: there is one of that name.
func (c *Client) AddUser(ctx context.Context, name, secret string, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.sendJSON(ctx, http.MethodPut, userPath(name), password(secret), opts, &r)
}

// SetPassword gives a user another password, and ends their logins.
func (c *Client) SetPassword(ctx context.Context, name, secret string, opts ...WriteOption) (r UsersChanged,
	err error) {
	return r, c.sendJSON(ctx, http.MethodPut, userPath(name)+"/password", password(secret), opts, &r)
}

// DeleteUser deletes a user.
func (c *Client) DeleteUser(ctx context.Context, name string, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeAsk(http.MethodDelete, userPath(name), nil, opts), &r)
}

// GrantRole gives a user a role.
func (c *Client) GrantRole(ctx context.Context, user, role string, opts ...WriteOption) (r UsersChanged, err error) {
	path := userPath(user) + "/roles/" + url.PathEscape(role)
	return r, c.write(ctx, writeAsk(http.MethodPut, path, nil, opts), &r)
}

// RevokeRole takes a role away. ErrNotFound: the user does not have it.
func (c *Client) RevokeRole(ctx context.Context, user, role string, opts ...WriteOption) (r UsersChanged, err error) {
	path := userPath(user) + "/roles/" + url.PathEscape(role)
	return r, c.write(ctx, writeAsk(http.MethodDelete, path, nil, opts), &r)
}

// AddRole adds a role that may do nothing yet.
func (c *Client) AddRole(ctx context.Context, name string, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeAsk(http.MethodPut, rolePath(name), nil, opts), &r)
}

// DeleteRole deletes a role, also from its users.
func (c *Client) DeleteRole(ctx context.Context, name string, opts ...WriteOption) (r UsersChanged, err error) {
	return r, c.write(ctx, writeAsk(http.MethodDelete, rolePath(name), nil, opts), &r)
}

// GrantPermission lets a role access a key or a range, in place of what it was allowed there.
func (c *Client) GrantPermission(ctx context.Context, role string, p Permission, opts ...WriteOption) (r UsersChanged,
	err error) {
	p.KeyBase64, p.EndBase64 = "", "" // those of an answer, whose Key or End the caller may have changed
	moveBinary(&p.Key, &p.KeyBase64)
	moveBinary(&p.End, &p.EndBase64)
	return r, c.sendJSON(ctx, http.MethodPut, rolePath(role)+"/permissions", p, opts, &r)
}

// RevokePermission takes back what a role was allowed on exactly this key or range, whatever
// its Access says.
func (c *Client) RevokePermission(ctx context.Context, role string, p Permission, opts ...WriteOption) (r UsersChanged,
	err error) {
	a := writeAsk(http.MethodDelete, rolePath(role)+"/permissions", nil, opts)
	if a.query == nil {
		a.query = url.Values{}
	}
	a.query.Set("key", p.Key)
	if p.End != "" {
		a.query.Set("end", p.End)
	}
	if p.Prefix {
		a.query.Set("prefix", "")
	}
	return r, c.write(ctx, a, &r)
}

// Users lists the names of all users.
func (c *Client) Users(ctx context.Context, opts ...ReadOption) (u Users, err error) {
	return u, c.persist(ctx, c.readAsk("/auth/users", opts), &u)
}

// User gives a user's roles. ErrNotFound: there is none of that name.
func (c *Client) User(ctx context.Context, name string, opts ...ReadOption) (u User, err error) {
	return u, c.persist(ctx, c.readAsk(userPath(name), opts), &u)
}

// Roles lists the names of all roles.
func (c *Client) Roles(ctx context.Context, opts ...ReadOption) (r Roles, err error) {
	return r, c.persist(ctx, c.readAsk("/auth/roles", opts), &r)
}

// Role gives what a role may do. ErrNotFound: there is none of that name.
func (c *Client) Role(ctx context.Context, name string, opts ...ReadOption) (r Role, err error) {
	return r, c.persist(ctx, c.readAsk(rolePath(name), opts), &r)
}
