package ctl

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf8"

	"paxos/client"
	"paxos/internal/plaintext"
)

// print writes a result to stdout: as JSON, or as the rows that table gives.
func (a *app) print(v any, table func(row func(cells ...any))) error {
	if a.output == "json" {
		return a.printJSON(v, "  ")
	}
	w := tabwriter.NewWriter(a.Out, 0, 0, 2, ' ', 0)
	table(func(cells ...any) {
		texts := make([]string, len(cells))
		for i, c := range cells {
			texts[i] = fmt.Sprint(c)
		}
		fmt.Fprintln(w, strings.TrimRight(strings.Join(texts, "\t"), "\t"))
	})
	return w.Flush()
}

func (a *app) printJSON(v any, indent string) error { return writeJSON(a.Out, v, indent) }

// writeJSON writes one JSON text, with keys as REST shows them; nothing is escaped for the sake of HTML.
func writeJSON(to io.Writer, v any, indent string) error {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	if lease, is := v.(client.Lease); is {
		v = lease.Shown()
	}
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := to.Write(client.ShownJSON(b.Bytes()))
	return err
}

// note writes a line for the person at the terminal to stderr.
func (a *app) note(format string, args ...any) {
	a.answered()
	a.tell(format, args...)
}

func (a *app) tell(format string, args ...any) {
	fmt.Fprintln(a.Err, a.here(fmt.Sprintf(format, args...)))
}

// cell is a user's text in a table: as it is, unless that would spoil the
// table or the terminal.
func cell(text string) string {
	strange := text == "" || strings.TrimSpace(text) != text || !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
	if strange {
		return strconv.Quote(text)
	}
	return text
}

// shown returns a user's value for standard output: as it is for a pipe or a file, and without escape codes for a
// terminal.
func (a *app) shown(value string) string {
	if isTerminal(a.Out) {
		return plaintext.Terminal(value)
	}
	return value
}

// dash stands for an empty cell.
func dash[T comparable](v T) string {
	var zero T
	if v == zero {
		return "-"
	}
	return fmt.Sprint(v)
}

// quoted is a text as one word of a shell's command line.
func quoted(text string) string {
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

func quotedAll(texts []string) []string {
	words := make([]string, len(texts))
	for i, text := range texts {
		words[i] = quoted(text)
	}
	return words
}
