package harness

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testutil"
	"paxos/test/support/users"
)

// Patience is a timeout long enough for a write to outlast any fault that a test injects.
const Patience = 90 * time.Second

// Context returns a context that ends after Patience, or when the test is cleaned up. Cleanups that the test registers
// later can still use it.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	t.Cleanup(cancel)
	return ctx
}

// Connect sets the transport for the API's own HTTP requests, and the function that returns the options of each Go
// client that Store creates.
func (a *API) Connect(transport http.RoundTripper, userOptions func() []client.Option) {
	a.HTTP = &http.Client{Timeout: 20 * time.Second, Transport: userTransport{transport, a}}
	a.userOptions = userOptions
}

// userTransport sends requests for keys and values as the user, if there is one, and all others as the operator.
type userTransport struct {
	next http.RoundTripper
	api  *API
}

func (u userTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	first, _, _ := strings.Cut(r.URL.Path[1:], "/")
	if u.api.Authorization != "" && slices.Contains([]string{"kv", "txn", "watch", "send", "get-values"}, first) {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", u.api.Authorization)
	}
	return u.next.RoundTrip(r)
}

// Store returns a Go client that acts as the user. It connects to these nodes, or else to all client services.
func (a *API) Store(ids ...paxos.NodeID) *client.Client {
	a.t.Helper()
	return a.StoreWith(ids, a.userOptions()...)
}

// StoreWith is like Store, but uses the given options instead of the user's.
func (a *API) StoreWith(ids []paxos.NodeID, options ...client.Option) *client.Client {
	a.t.Helper()
	if len(ids) == 0 {
		ids = a.IDs(paxos.ClientRole)
	}
	var addresses []string
	for _, id := range ids {
		addresses = append(addresses, a.At(id, ""))
	}
	s, err := client.New(addresses, options...)
	testutil.Must(a.t, err)
	a.t.Cleanup(s.Close)
	return s
}

// GetWithin reads a key with a Go client, and reports whether all attempts went over its stream. The client uses HTTP
// until that stream is open, and whenever a service declines a read on it.
func GetWithin(store *client.Client, key string, timeout time.Duration) (text string, isStreamed bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var usedHTTP atomic.Bool
	trace := &httptrace.ClientTrace{GetConn: func(string) { usedHTTP.Store(true) }}
	got, err := store.Get(httptrace.WithClientTrace(ctx, trace), key)
	return got.Text(), !usedHTTP.Load(), err
}

// EnableUsers adds a user who may access the keys with these prefixes. Later requests are sent as that user.
func (a *API) EnableUsers(operator *client.Client, prefixes ...string) {
	a.t.Helper()
	testutil.Must(a.t, users.Enable(Context(a.t), operator, prefixes...))
	a.Authorization = client.Basic(users.Name, users.Password)
	// A node may refuse the first request after the change, and the Go client sends it again.
	for _, id := range append(a.IDs(paxos.LearnerRole), a.IDs(paxos.ClientRole)...) {
		if who, err := a.Store(id).Auth(Context(a.t)); err != nil || who.User != users.Name {
			a.t.Fatalf("%s takes the user for %+v: %v", id, who, err)
		}
	}
}

// Stores returns n Go clients, which are spread over the client services.
func (a *API) Stores(n int) []*client.Client {
	clients := a.IDs(paxos.ClientRole)
	list := make([]*client.Client, n)
	for i := range list {
		list[i] = a.Store(clients[i%len(clients)], clients[(i+1)%len(clients)])
	}
	return list
}

// Call returns the status of a request, 0 if there was no answer.
func (a *API) Call(method string, id paxos.NodeID, path, body string) int {
	request, err := http.NewRequest(method, a.At(id, path), strings.NewReader(body))
	testutil.Must(a.t, err)
	response, err := a.HTTP.Do(request)
	if err != nil {
		return 0
	}
	_ = response.Body.Close()
	return response.StatusCode
}
