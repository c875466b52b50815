package system

import (
	"context"
	"errors"

	"paxos/client"
)

// ClientConnector is the Connector that uses this project's Go client. The simulated users of one address share a
// Client.
type ClientConnector struct{ clients []*client.Client }

// NewClientConnector returns a connector whose user n sends its requests to addresses[n%len(addresses)].
func NewClientConnector(addresses []string, options ...client.Option) (Connector, error) {
	w := &ClientConnector{}
	for _, address := range addresses {
		c, err := client.New([]string{address}, options...)
		if err != nil {
			return nil, err
		}
		w.clients = append(w.clients, c)
	}
	return w, nil
}

// User implements Connector.
func (w *ClientConnector) User(n int) (User, error) {
	return clientUser{w.clients[n%len(w.clients)]}, nil
}

// Close implements Connector.
func (w *ClientConnector) Close() error {
	for _, c := range w.clients {
		c.Close()
	}
	return nil
}

type clientUser struct{ client *client.Client }

// Put implements User.
func (u clientUser) Put(ctx context.Context, key string, value []byte) error {
	_, err := u.client.Put(ctx, key, string(value))
	return err
}

// Get implements User.
func (u clientUser) Get(ctx context.Context, key string) ([]byte, error) {
	got, err := u.client.Get(ctx, key)
	if errors.Is(err, client.ErrNotFound) {
		return nil, ErrMissing
	}
	return []byte(got.Text()), err
}

// PutAll implements User. It is not supported, because no benchmark calls it through this connector.
func (clientUser) PutAll(context.Context, []string, [][]byte) error { return ErrUnsupported }
