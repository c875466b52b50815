package config

import (
	"fmt"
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
	endComment = regexp.MustCompile(`\s+#.*\s*$`)
	// notAnEntry matches the pieces that remain of a list in another syntax, or of one that was cut off: a quote, a
	// comment, a backslash or a dash of YAML, half of NAME=HOST, and a bracket without its partner.
	notAnEntry = regexp.MustCompile(`"|^['“‘#=]|['”’\\=]$|^-$|^[^\[]*\]|\[[^\]]*$`)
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

// SplitList returns the entries of a list. Commas, semicolons, blanks and line ends separate them.
func SplitList(text string) []string {
	return strings.FieldsFunc(Trim(text), func(r rune) bool { return r == ',' || r == ';' || isBlank(r) })
}

// listValue is a flag's list, read by SplitList. pflag alone reads one line of CSV, and drops the other lines.
type listValue struct {
	pflag.Value
	keywords bool // letter case does not matter
}

func (l listValue) Set(text string) error {
	entries := SplitList(text)
	if i := slices.IndexFunc(entries, notAnEntry.MatchString); i >= 0 {
		return fmt.Errorf("%q is not an entry: write the list on one line, as a,b,c", entries[i])
	}
	list := strings.Join(entries, ",")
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
