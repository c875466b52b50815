package plaintext

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
)

func TestJSONEscapesEveryControlAndKeepsTheValue(t *testing.T) {
	for r := rune(0); r <= unicode.MaxRune; r++ {
		if !IsControl(r) {
			continue
		}
		text := "é" + string(r) + "€"
		encoded, _ := json.Marshal(text)
		var back string
		if got := JSON(encoded); strings.ContainsRune(string(got), r) || json.Unmarshal(got, &back) != nil ||
			back != text {
			t.Errorf("%U: %q", r, got)
		}
	}
}

func TestTerminalKeepsOnlyTabsAndLineEnds(t *testing.T) {
	const text, want = "a\x1b[2J\u009b\u202e\xff\rb\r\n\té\ufffd", `a\x1b[2J\u009b\u202e\xff\x0db` + "\r\n\té\ufffd"
	if got := Terminal(text); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
