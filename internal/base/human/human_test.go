package human

import "testing"

func TestACellSpoilsNoTable(t *testing.T) {
	for text, want := range map[string]string{"plain é": "plain é", "": `""`, "a\tb": `"a\tb"`, " a": `" a"`, "x\xff": `"x\xff"`} {
		if got := Cell(text); got != want {
			t.Errorf("%q is shown as %s, want %s", text, got, want)
		}
	}
}
