package system

import (
	"context"
	"net"
	"net/http"
	"sync"

	"paxos/test/bench/wire"
)

// HTTPConnector gives each user a connection of its own, to the addresses in turn.
type HTTPConnector struct {
	Addresses []string
	Dial      func(ctx context.Context, address string) (net.Conn, error) // nil for this host's network
	NewUser   func(*wire.Conn) User

	mu    sync.Mutex
	conns []*wire.Conn
}

// User implements Connector.
func (w *HTTPConnector) User(n int) (User, error) {
	conn := wire.New(w.Addresses[n%len(w.Addresses)])
	if w.Dial != nil {
		conn.Dial = w.Dial
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conns = append(w.conns, conn)
	return w.NewUser(conn), nil
}

// Close implements Connector. No request may be in progress.
func (w *HTTPConnector) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, conn := range w.conns {
		_ = conn.Close()
	}
	w.conns = nil
	return nil
}

// restUser speaks to a client service, as curl would.
type restUser struct {
	conn   *wire.Conn
	target []byte
}

// NewRESTUser returns a user of our REST API.
func NewRESTUser(conn *wire.Conn) User { return &restUser{conn: conn} }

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

// PutAll implements User. It is unsupported, because no benchmark needs it.
func (u *restUser) PutAll(context.Context, []string, [][]byte) error { return ErrUnsupported }
