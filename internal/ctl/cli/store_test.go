package cli

import (
	"strings"
	"testing"

	"paxos/client"
)

func TestShortValueKeeps100Characters(t *testing.T) {
	for value, want := range map[string]string{
		strings.Repeat("é", 100):    strings.Repeat("é", 100),
		strings.Repeat("é", 101):    strings.Repeat("é", 100) + "…",
		strings.Repeat("\xff", 101): strings.Repeat("\ufffd", 100) + "…",
	} {
		if got := ShortValue(client.KV{Value: &value}); got != want {
			t.Errorf("ShortValue(%q) = %q, want %q", value, got, want)
		}
	}
}
