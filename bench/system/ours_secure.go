package system

import (
	"context"
	"crypto/tls"
	"net/http"

	"paxos/bench/wire"
	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/users"
)

// secure prepares what users of a cluster with TLS need. With Users it makes the store need users, and logs in at
// each client service.
func (o *Ours) secure(ctx context.Context) error {
	files, on := o.cluster.TLS()
	if !on {
		return nil
	}
	operator, err := files.Config()
	if err != nil {
		return err
	}
	o.operator = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: operator}}
	o.access.tls = &tls.Config{RootCAs: operator.RootCAs, ServerName: "localhost", DynamicRecordSizingDisabled: true}
	if !o.Users {
		return nil
	}
	services := o.addresses(paxos.ClientRole)
	root, err := client.New(services, client.WithTLSFiles(files))
	if err != nil {
		return err
	}
	defer root.Close()
	if err := users.Enable(ctx, root, ""); err != nil {
		return err
	}
	o.access.authorization = client.Basic(users.Name, users.Password)
	for _, address := range services {
		way := &restWay{writes: []string{address}, reads: []string{address}, access: o.access}
		err := FirstWrite(ctx, way)
		if _ = way.Close(); err != nil {
			return err
		}
	}
	return nil
}

// Anonymous gives the nth connection to the client services of somebody who is not logged in.
func (o *Ours) Anonymous(n int) *wire.Conn {
	services := o.addresses(paxos.ClientRole)
	return access{tls: o.access.tls}.connect(services[n%len(services)])
}

// fetch gets a page of a node, as the operator if there is TLS.
func (o *Ours) fetch(ctx context.Context, address, path string) (string, error) {
	if o.TLS {
		return fetch(ctx, o.operator, "https://"+address+path)
	}
	return Fetch(ctx, "http://"+address+path)
}

// access is what a user needs to be served. The zero value is for a cluster without TLS and users.
type access struct {
	tls           *tls.Config
	authorization string
}

func (a access) connect(address string) *wire.Conn {
	c := wire.New(address)
	c.TLS = a.tls
	if a.authorization != "" {
		c.Header = "Authorization: " + a.authorization + "\r\n"
	}
	if a.tls != nil {
		// Hundreds of handshakes under load would outlast the warm-up. If this fails, the first request connects.
		_, _ = c.Do(context.Background(), "GET", "/kv/bench/first", "", nil)
	}
	return c
}

func (a access) options() []client.Option {
	if a.tls == nil {
		return nil
	}
	return []client.Option{client.WithTLS(a.tls), client.WithAuthorization(a.authorization)}
}
