package markdown

import (
	"regexp"
	"strings"
)

// varyingParts matches the parts of an output that depend on the cluster's history: slots, ballots and proposers.
var varyingParts = []*regexp.Regexp{
	regexp.MustCompile(`slot(":"| )\d+`),
	regexp.MustCompile(`(\d+\.)?proposer\d`),
}

// configPrefix matches a ballot with the prefix that it has after a change of members, as in "5:7.proposer1".
var configPrefix = regexp.MustCompile(`\b\d+:(\d+\.[a-z])`)

// Matches reports whether a command printed the output that a page shows. An ellipsis stands for any text. Slot
// numbers, the cluster's own proposers and their ballots, and the amount of white space may differ.
func Matches(shown, printed string) bool {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(normalise(shown)), "…", ".*")
	return regexp.MustCompile("^" + pattern + "$").MatchString(normalise(printed))
}

func normalise(output string) string {
	output = configPrefix.ReplaceAllString(strings.Join(strings.Fields(output), " "), "$1")
	for _, part := range varyingParts {
		output = part.ReplaceAllStringFunc(output, func(s string) string { return digits.ReplaceAllString(s, "N") })
	}
	return output
}

var digits = regexp.MustCompile(`\d+`)
