package etcd

import (
	"context"
	"encoding/base64"
	"encoding/json"

	"paxos/test/bench/system"
	"paxos/test/bench/wire"
)

// gatewayUser speaks to etcd's JSON gateway, as curl would.
type gatewayUser struct {
	conn *wire.Conn
	body []byte
}

func newGatewayUser(conn *wire.Conn) system.User { return &gatewayUser{conn: conn} }

// post sends a key, and a value unless that is nil.
func (u *gatewayUser) post(ctx context.Context, path, key string, value []byte) (wire.Response, error) {
	u.body = base64.StdEncoding.AppendEncode(append(u.body[:0], `{"key":"`...), []byte(key))
	if value != nil {
		u.body = base64.StdEncoding.AppendEncode(append(u.body, `","value":"`...), value)
	}
	u.body = append(u.body, `"}`...)
	a, err := u.conn.Do(ctx, "POST", path, "", u.body)
	if err != nil {
		return a, err
	}
	return a, a.Err()
}

// Put implements system.User.
func (u *gatewayUser) Put(ctx context.Context, key string, value []byte) error {
	_, err := u.post(ctx, "/v3/kv/put", key, value)
	return err
}

// Get implements system.User.
func (u *gatewayUser) Get(ctx context.Context, key string) ([]byte, error) {
	a, err := u.post(ctx, "/v3/kv/range", key, nil)
	if err != nil {
		return nil, err
	}
	var found struct{ KVs []struct{ Value []byte } }
	if err := json.Unmarshal(a.Body, &found); err != nil {
		return nil, err
	} else if len(found.KVs) == 0 {
		return nil, system.ErrMissing
	}
	return found.KVs[0].Value, nil
}

// PutAll implements system.User. It is unsupported, because no benchmark needs it.
func (u *gatewayUser) PutAll(context.Context, []string, [][]byte) error { return system.ErrUnsupported }
