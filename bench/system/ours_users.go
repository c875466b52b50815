package system

import (
	"context"
	"net/http"
	"sync"

	"paxos/bench/wire"
)

// restWay is users with a connection each.
type restWay struct {
	addresses []string

	mu    sync.Mutex
	users []*restUser
}

// User implements Way.
func (w *restWay) User(n int) (User, error) {
	u := &restUser{conn: wire.New(w.addresses[n%len(w.addresses)])}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.users = append(w.users, u)
	return u, nil
}

// Close implements Way. No user may be asking any more.
func (w *restWay) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, u := range w.users {
		_ = u.conn.Close()
	}
	w.users = nil
	return nil
}

// restUser speaks to a client service, as curl would.
type restUser struct {
	conn   *wire.Conn
	target []byte
}

// Put implements User.
func (u *restUser) Put(ctx context.Context, key string, value []byte) error {
	u.target = append(append(u.target[:0], "/kv/"...), key...)
	a, err := u.conn.Do(ctx, "PUT", string(u.target), "", value)
	if err != nil {
		return err
	}
	return a.Err()
}

// Get implements User.
func (u *restUser) Get(ctx context.Context, key string) ([]byte, error) {
	u.target = append(append(u.target[:0], "/kv/"...), key...)
	a, err := u.conn.Do(ctx, "GET", string(u.target), "", nil)
	switch {
	case err != nil:
		return nil, err
	case a.Status == http.StatusNotFound:
		return nil, ErrMissing
	}
	return a.Body, a.Err()
}

// PutAll implements User. No row needs it.
func (u *restUser) PutAll(context.Context, []string, [][]byte) error { return ErrNot }
