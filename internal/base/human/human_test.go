package human

import "testing"

func TestCellCannotBreakATable(t *testing.T) {
	for text, want := range map[string]string{"plain é": "plain é", "": `""`, "a\tb": `"a\tb"`, " a": `" a"`, "x\xff": `"x\xff"`} {
		if got := Cell(text); got != want {
			t.Errorf("%q is shown as %s, want %s", text, got, want)
		}
	}
}

func TestBytesRoundsUpToTheNextUnit(t *testing.T) {
	for bytes, want := range map[uint64]string{
		999: "999 bytes", 1000: "1 kB", 999_499: "999 kB", 999_500: "1 MB", 999_999_999: "1 GB", 10.9e9: "10.9 GB",
	} {
		if got := Bytes(bytes); got != want {
			t.Errorf("Bytes(%d) = %q, want %q", bytes, got, want)
		}
	}
}
