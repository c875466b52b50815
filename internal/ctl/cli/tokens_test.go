//go:build full

package cli

import (
	"testing"

	"paxos/client"
	"paxos/test/support/testutil"
)

// Two logins are saved: the token "all" for three addresses, and "own" for c:1 alone. Each case maps the expected
// header to lists of endpoints.
func TestTokenIsUsedOnlyIfItsLoginCoversAllEndpoints(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	testutil.Must(t, Tokens{
		"a:1,b:1,c:1": {Login: client.Login{Token: "all"}},
		"c:1":         {Login: client.Login{Token: "own"}},
		"d:1":         {Login: client.Login{Token: "ended"}, IsLoggedOut: true},
	}.Save())
	for want, lists := range map[string][][]string{
		client.Bearer("all"): {{"a:1"}, {"c:1", "a:1"}},
		client.Bearer("own"): {{"c:1"}},
		"":                   {{"d:1"}, {"a:1", "d:1"}, {"a:11"}},
	} {
		for _, list := range lists {
			if got, err := tokenFor(&Cluster{Endpoints: list}); got != want || err != nil {
				t.Errorf("%q: %q, %v; want %q", list, got, err, want)
			}
		}
	}
}
