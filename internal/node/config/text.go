package config

import (
	"errors"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"
)

// quotes are the pairs that env files and word processors leave around a value.
var quotes = [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}}

var (
	comment      = regexp.MustCompile(`(?m)(^|\s)#.*$`)
	endComment   = regexp.MustCompile(`\s+#.*\s*$`)
	continuation = regexp.MustCompile(`\\[ \t]*\r?\n`)
	equalsSign   = regexp.MustCompile(`[ \t]*=[ \t]*`)
)

// isBlank reports whether r is white space or invisible, as a byte order mark is.
func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// Trim removes blanks and pairs of quotes from both ends of text.
func Trim(text string) string {
	text = strings.TrimFunc(text, isBlank)
	for _, pair := range quotes {
		rest, opens := strings.CutPrefix(text, pair[0])
		if inner, closes := strings.CutSuffix(rest, pair[1]); opens && closes && !strings.Contains(inner, pair[1]) {
			return Trim(inner)
		}
	}
	return text
}

// trimVariable is Trim for a variable's value. It also removes a comment at the end, which systemd and Docker pass on.
func trimVariable(value string) string { return Trim(endComment.ReplaceAllString(value, "")) }

// Variable returns the value of an environment variable, without the blanks, quotes and comment that an env file may
// leave around it.
func Variable(name string) string { return trimVariable(os.Getenv(name)) }

// SplitList returns the entries of a list. Commas, semicolons, blanks and line ends separate them. The list may have
// comments, and the brackets, quotes and dashes of JSON and YAML. A quote without its partner stays in its entry,
// because it shows that the list was cut off.
func SplitList(text string) (entries []string) {
	text = Trim(comment.ReplaceAllString(Trim(continuation.ReplaceAllString(text, " ")), ""))
	if rest, opens := strings.CutPrefix(text, "["); opens && strings.HasSuffix(rest, "]") {
		first, _, _ := strings.Cut(rest, "]")
		if _, err := netip.ParseAddr(first); err != nil {
			text = strings.TrimSuffix(rest, "]")
		}
	}
	separates := func(r rune) bool { return r == ',' || r == ';' || isBlank(r) }
	for _, entry := range strings.FieldsFunc(equalsSign.ReplaceAllString(text, "="), separates) {
		if entry = Trim(entry); entry != "" && entry != "-" {
			entries = append(entries, entry)
		}
	}
	return entries
}

// listValue is a flag's list, read by SplitList. pflag alone reads one line of CSV, and drops the other lines.
type listValue struct {
	pflag.Value
	keywords bool // letter case does not matter
}

func (l listValue) Set(text string) error {
	list := strings.Join(SplitList(text), ",")
	if strings.Contains(list, `"`) {
		return errors.New("a quote is not closed, or is inside an entry; in an env file, write the list on one line")
	}
	if l.keywords {
		list = strings.ToLower(list)
	}
	return l.Value.Set(list)
}

// String returns "" for an empty list, so that help shows no default.
func (l listValue) String() string {
	if text := l.Value.String(); text != "[]" {
		return text
	}
	return ""
}

// UseSplitList makes all lists among the flags read their entries with SplitList.
func UseSplitList(set *pflag.FlagSet) {
	set.VisitAll(func(f *pflag.Flag) {
		if _, done := f.Value.(listValue); !done && f.Value.Type() == "stringSlice" {
			f.Value = listValue{f.Value, slices.Contains(keywordFlags, f.Name)}
			f.DefValue = f.Value.String()
		}
	})
}
