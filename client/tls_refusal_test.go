package client_test

import (
	"crypto/tls"
	"errors"
	"io"
	"iter"
	"net/http"
	"os"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/wire/nodeclient"
	"paxos/test/support/testutil"
)

func TestRefusedCertificateIsDeniedOnlyIfAllAddressesRefuse(t *testing.T) {
	old, next := newAuthority(t, "paxos"), newAuthority(t, "paxos")
	own := client.TLSFiles{Authorities: old.AuthorityFile(), Certificate: next.Certificate(next.issueUser("alice")),
		Key: next.Key("alice")}
	serve := func(status int) string {
		return old.serve("client1", tls.VerifyClientCertIfGiven, http.HandlerFunc(func(w http.ResponseWriter,
			_ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, "{}")
		}))
	}
	old.issueNode("client1", "paxos")
	refusing, refusingToo := serve(http.StatusOK), serve(http.StatusOK)
	oldPEM, oldErr := os.ReadFile(old.AuthorityFile())
	nextPEM, nextErr := os.ReadFile(next.AuthorityFile())
	testutil.Must(t, oldErr, nextErr, os.WriteFile(old.AuthorityFile(), append(oldPEM, nextPEM...), 0o644))
	accepting, busy, silent := serve(http.StatusOK), serve(http.StatusServiceUnavailable), startClosingServer(t)
	for name, x := range map[string]struct {
		addresses []string
		want      error
	}{
		"all refuse":           {[]string{refusing, refusingToo}, client.ErrDenied},
		"the second accepts":   {[]string{refusing, accepting}, nil},
		"the first is silent":  {[]string{silent, refusing}, client.ErrUnavailable},
		"the second is silent": {[]string{refusing, silent}, client.ErrUnavailable},
	} {
		c, err := client.New(x.addresses, client.WithTLSFiles(own))
		testutil.Must(t, err)
		_, putErr := c.Put(t.Context(), "k", "v")
		_, membersErr := c.Members(t.Context())
		_, leaderErr := client.NodeClientOf(c).LeaderAmong(t.Context(), x.addresses)
		errs := []error{putErr, membersErr}
		if x.want != nil { // no fake leads
			errs = append(errs, leaderErr, firstError(c.Watch(t.Context(), client.Prefix(""))))
		}
		for i, err := range errs {
			if !errors.Is(err, x.want) || errors.Is(err, client.ErrDenied) && errors.Is(err, client.ErrUnavailable) ||
				err != nil && !strings.Contains(err.Error(), "not trust the certificate's authority") {
				t.Errorf("%s, call %d: %v, want %v", name, i, err, x.want)
			}
		}
		c.Close()
	}
	c, err := client.New([]string{busy, refusing}, client.WithTLSFiles(own))
	testutil.Must(t, err)
	defer c.Close()
	if _, err := c.Members(t.Context()); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("one is busy and one refuses: %v", err)
	}
	ctx := t.Context()
	_, logErr := client.NodeClientOf(c).ReadLog(ctx, refusing, 1)
	installErr := client.NodeClientOf(c).Install(ctx, refusing, func(io.Writer) error { return nil })
	for i, err := range []error{logErr, installErr,
		firstError(client.NodeClientOf(c).Follow(ctx, refusing, nodeclient.Events{}))} {
		if !errors.Is(err, client.ErrDenied) {
			t.Errorf("call %d of one node: %v", i, err)
		}
	}
}

func firstError[T any](results iter.Seq2[T, error]) error {
	for _, err := range results {
		if err != nil {
			return err
		}
	}
	return nil
}
