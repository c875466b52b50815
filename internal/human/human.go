package human

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"paxos/internal/plaintext"
	"paxos/paxos"
)

func Count(n int, word string) string {
	if n == 1 {
		return "1 " + word
	}
	return fmt.Sprintf("%d %ss", n, word)
}

func OptionalCell(text string) string {
	if text == "" {
		return ""
	}
	return Cell(text)
}

// Bytes is a number of bytes for people.
func Bytes(bytes paxos.Number) string {
	size, units := float64(bytes), []string{"bytes", "kB", "MB", "GB", "TB"}
	for len(units) > 1 && size >= 1000 {
		size, units = size/1000, units[1:]
	}
	if units[0] == "bytes" {
		return fmt.Sprintf("%d bytes", bytes)
	}
	return fmt.Sprintf("%.3g %s", size, units[0])
}

func Plural(n int, single, many string) string {
	if n == 1 {
		return single
	}
	return many
}

func List(ids []paxos.NodeID) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = string(id)
	}
	return strings.Join(texts, ", ")
}

// Cell is a user's text in a table: as it is, unless that would spoil the
// table or the terminal.
func Cell(text string) string {
	strange := text == "" || strings.TrimSpace(text) != text || !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
	if strange {
		return strconv.Quote(text)
	}
	return text
}

// Dash stands for an empty cell.
func Dash[T comparable](v T) string {
	var zero T
	if v == zero {
		return "-"
	}
	return fmt.Sprint(v)
}

// Quote is a text as one word of a shell's command line.
func Quote(text string) string {
	plain := text != "" && !strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:,@%+=", r)
	})
	if plain {
		return text
	}
	if !utf8.ValidString(text) || strings.ContainsFunc(text, plaintext.IsControl) {
		return escapedWord(text)
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// escapedWord is any bytes as a word of bash or zsh, in ASCII.
func escapedWord(text string) string {
	word := []byte("$'")
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			word = fmt.Appendf(word, `\x%02x`, c)
		} else {
			word = append(word, c)
		}
	}
	return string(word) + "'"
}

func QuoteAll(texts []string) []string {
	words := make([]string, len(texts))
	for i, text := range texts {
		words[i] = Quote(text)
	}
	return words
}
