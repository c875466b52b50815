package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

func TestNamesInACertificate(t *testing.T) {
	acceptor := Node{paxos.AcceptorRole, "acceptor1"}
	learner := Node{paxos.LearnerRole, "learner1"}
	other, _ := url.Parse("spiffe://example.org/x")
	malformed, _ := url.Parse("paxos:paxos/acceptor1")
	for name, test := range map[string]struct {
		uris []*url.URL
		want Names
	}{
		"a user":                  {nil, Names{User: "alice"}},
		"a user with another URI": {[]*url.URL{other}, Names{User: "alice"}},
		"a node":                  {[]*url.URL{acceptor.URI("a/b c")}, Names{Nodes: []Node{acceptor}}},
		"two nodes": {[]*url.URL{acceptor.URI("a/b c"), learner.URI("a/b c")},
			Names{Nodes: []Node{acceptor, learner}}},
		"a node of another cluster": {[]*url.URL{acceptor.URI("other")}, Names{}},
		"an operator":               {[]*url.URL{OperatorURI("a/b c", "bob/x")}, Names{Operator: "bob/x"}},
		"a malformed URI":           {[]*url.URL{malformed}, Names{}},
	} {
		t.Run(name, func(t *testing.T) {
			for i, uri := range test.uris { // reparse the URIs, as reading a certificate does
				again, err := url.Parse(uri.String())
				if err != nil {
					t.Fatal(err)
				}
				test.uris[i] = again
			}
			got := NamesIn(&x509.Certificate{URIs: test.uris, Subject: pkix.Name{CommonName: "alice"}}, "a/b c")
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}
