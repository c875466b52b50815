package scene

import (
	"fmt"
	"strings"

	"paxos/paxos"
)

// Text is a text in English and Portuguese.
type Text struct {
	EN string `json:"en"`
	PT string `json:"pt"`
}

// text formats both languages with the same arguments. It writes lists of nodes, slots and texts as in a sentence.
func text(en, pt string, args ...any) Text {
	return Text{fmt.Sprintf(en, formatLists(args, " and ")...), fmt.Sprintf(pt, formatLists(args, " e ")...)}
}

// formatLists returns args with each list replaced by its enumeration.
func formatLists(args []any, and string) (formatted []any) {
	for _, arg := range args {
		switch items := arg.(type) {
		case []paxos.NodeID:
			arg = enumerate(items, and)
		case []paxos.Slot:
			arg = enumerate(items, and)
		case []string:
			arg = enumerate(items, and)
		}
		formatted = append(formatted, arg)
	}
	return formatted
}

// enumerate returns "a, b and c".
func enumerate[T any](items []T, and string) string {
	var b strings.Builder
	for i, item := range items {
		switch {
		case i > 0 && i == len(items)-1:
			b.WriteString(and)
		case i > 0:
			b.WriteString(", ")
		}
		fmt.Fprint(&b, item)
	}
	return b.String()
}
