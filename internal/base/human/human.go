// Package human formats numbers, lists and users' text for tables, sentences and shells. It does no I/O.
package human

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"paxos/internal/base/plaintext"
)

// Count formats a number with its noun, such as "1 key" or "2 keys".
func Count[N ~int | ~uint64](n N, word string) string {
	return fmt.Sprint(n, " ", Plural(int(n), word, word+"s"))
}

// OptionalCell is like Cell, but does not quote an empty text.
func OptionalCell(text string) string {
	if text == "" {
		return ""
	}
	return Cell(text)
}

// Bytes formats a size with three significant digits and a decimal unit: "74 bytes", "10.9 GB".
func Bytes[N ~uint64](bytes N) string {
	n, units := float64(bytes), []string{"bytes", "kB", "MB", "GB", "TB"}
	// From 999.5 on, %.3g would print 1e+03, so that counts as 1 of the next unit.
	for len(units) > 1 && n >= 999.5 {
		n, units = max(n/1000, 1), units[1:]
	}
	if units[0] == "bytes" {
		return fmt.Sprintf("%d bytes", bytes)
	}
	return fmt.Sprintf("%.3g %s", n, units[0])
}

// Plural returns single if n is 1, and many otherwise.
func Plural(n int, single, many string) string {
	if n == 1 {
		return single
	}
	return many
}

// List joins ids with commas.
func List[ID ~string](ids []ID) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = string(id)
	}
	return strings.Join(texts, ", ")
}

// Cell returns text, quoted if it would disturb a table or a terminal.
func Cell(text string) string {
	needsQuotes := text == "" || strings.TrimSpace(text) != text || !utf8.ValidString(text) ||
		strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
	if needsQuotes {
		return strconv.Quote(text)
	}
	return text
}

// Dash formats v, or returns "-" for the zero value.
func Dash[T comparable](v T) string {
	var zero T
	if v == zero {
		return "-"
	}
	return fmt.Sprint(v)
}

// Quote returns text as one word for a shell.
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

// escapedWord returns any bytes as an ASCII word for bash or zsh.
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

// QuoteAll applies Quote to each text.
func QuoteAll(texts []string) []string {
	words := make([]string, len(texts))
	for i, text := range texts {
		words[i] = Quote(text)
	}
	return words
}
