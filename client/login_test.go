package client_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
)

// For each address given to New, the table says whether New refuses it, whether the password is sent to that address
// (toItself), and whether it is also sent without TLS to other nodes (toOthers).
func TestCredentialsNeedTLSOrAnExplicitHTTPAddress(t *testing.T) {
	for address, want := range map[string]struct{ refused, toItself, toOthers bool }{
		"db.example.org:6001":         {refused: true},
		"10.0.0.1:6001":               {refused: true},
		"127.0.0.1:6001":              {toItself: true},
		"localhost:6001":              {toItself: true},
		"https://db.example.org:6001": {toItself: true},
		"http://db.example.org:6001":  {toItself: true, toOthers: true},
	} {
		sent := map[string]bool{}
		record := headerSpy(func(r *http.Request) { sent[r.URL.Host] = r.Header.Get("Authorization") != "" })
		c, err := client.New([]string{address}, client.WithUser("ann", "secret"),
			client.WithHTTPClient(&http.Client{Transport: record}))
		if errors.Is(err, client.ErrPlainCredentials) != want.refused {
			t.Errorf("%s: %v", address, err)
		}
		if err != nil {
			continue
		}
		_, _ = client.NodeClientOf(c).Health(t.Context(), address) // the headerSpy answers nothing
		_, _ = client.NodeClientOf(c).Health(t.Context(), "10.0.0.2:5001")
		if sent[address[strings.LastIndex(address, "/")+1:]] != want.toItself ||
			sent["10.0.0.2:5001"] != want.toOthers {
			t.Errorf("%s: password sent per host = %v, want %+v", address, sent, want)
		}
	}
}

// headerSpy is a transport that sends nothing over the network.
type headerSpy func(*http.Request)

func (r headerSpy) RoundTrip(request *http.Request) (*http.Response, error) {
	r(request)
	return nil, errors.ErrUnsupported
}
