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

func TestPrintKeysJSONWritesWhatPrintJSONWrites(t *testing.T) {
	keys := []client.KV{
		{Key: "[]", Value: new("<a>\n\u202e\"[]"), Create: 1, Mod: 2, Version: 3, Lease: new(client.LeaseID(4))},
		{Key: "\xff", KeyBase64: "\xff", ValueBase64: []byte{0xfe}},
		{Key: "without a value"},
	}
	for n := range len(keys) + 1 {
		all := client.Keys{Keys: keys[:n], Count: 9, More: true, Page: "[]"}
		var got, want strings.Builder
		if err := WriteJSON(&want, all, "  "); err != nil {
			t.Fatal(err)
		}
		pr := &Printer{Streams: Streams{Out: &got}}
		if err := pr.PrintKeysJSON(all); err != nil || got.String() != want.String() {
			t.Errorf("PrintKeysJSON = %v, and writes\n%s\nwant\n%s", err, &got, &want)
		}
	}
}
