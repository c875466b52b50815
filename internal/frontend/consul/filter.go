package consul

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/hashicorp/go-bexpr"
	"github.com/hashicorp/go-bexpr/grammar"
)

// Bounds of the parameter filter. The parser's work can grow exponentially with the depth of parentheses.
const (
	maxFilterBytes = 4 << 10
	maxFilterSteps = 1 << 20
)

// filter is the parsed query parameter "filter". Consul uses an early release of go-bexpr, whose selectors implicitly
// reach through lists and through missing keys of maps. The release used here needs that spelled out, so the filter is
// translated before it is evaluated.
type filter struct {
	parsed    grammar.Expression
	evaluator *bexpr.Evaluator // nil before the first item
}

var stringLiteral = regexp.MustCompile("`[^`]*`|\"[^\"]*\"")

func invalidFilter(err error) error { return badRequest("Invalid filter: %.300q", err.Error()) }

// parseFilter returns nil for an empty text.
func parseFilter(text string) (*filter, error) {
	if text == "" {
		return nil, nil
	} else if len(text) > maxFilterBytes {
		return nil, badRequest("Invalid filter: it has %d bytes, at most %d are allowed", len(text), maxFilterBytes)
	}
	escaped := stringLiteral.ReplaceAllStringFunc(text, escapeSlash)
	parsed, err := grammar.Parse("", []byte(escaped), grammar.MaxExpressions(maxFilterSteps))
	if err != nil && escaped != text { // the literal was a selector, written as a JSON pointer
		parsed, err = grammar.Parse("", []byte(text), grammar.MaxExpressions(maxFilterSteps))
	}
	if err != nil {
		return nil, invalidFilter(err)
	}
	return &filter{parsed: parsed.(grammar.Expression)}, nil
}

// escapeSlash keeps go-bexpr from reading a literal such as "/metrics" as a JSON pointer, and dropping the slash.
func escapeSlash(literal string) string {
	if rest, found := strings.CutPrefix(literal, `"/`); found {
		return `"\x2f` + rest
	}
	return literal
}

// matches reports whether the filter selects an item. All items must have the same type.
func (f *filter) matches(item any) (matches bool, err error) {
	if f.evaluator == nil {
		text := translate(f.parsed, reflect.TypeOf(item)).text
		// The translation may be nested more deeply.
		if f.evaluator, err = bexpr.CreateEvaluator(text, bexpr.WithMaxExpressions(4*maxFilterSteps)); err != nil {
			return false, invalidFilter(err)
		}
	}
	if matches, err = f.evaluator.Evaluate(item); err != nil {
		return false, invalidFilter(err)
	}
	return matches, nil
}

// precedence tells how tightly an operator binds.
type precedence int

const (
	quantifierLevel precedence = iota
	orLevel
	andLevel
	matchLevel
)

// clause is the text of an expression, with the precedence of its outermost operator.
type clause struct {
	text  string
	level precedence
}

// operand returns the text for use beside an operator, in parentheses only if it needs them.
func (c clause) operand(outer precedence) string {
	if c.level < outer {
		return "(" + c.text + ")"
	}
	return c.text
}

func and(a, b clause) clause {
	return clause{a.operand(andLevel) + " and " + b.operand(andLevel), andLevel}
}

func or(a, b clause) clause { return clause{a.operand(orLevel) + " or " + b.operand(orLevel), orLevel} }

// translate converts an expression in Consul's dialect to the current syntax of go-bexpr. item is the type of the
// filtered items.
func translate(e grammar.Expression, item reflect.Type) clause {
	switch e := e.(type) {
	case *grammar.UnaryExpression:
		return clause{"not " + translate(e.Operand, item).operand(matchLevel), matchLevel}
	case *grammar.BinaryExpression:
		if e.Operator == grammar.BinaryOpAnd {
			return and(translate(e.Left, item), translate(e.Right, item))
		}
		return or(translate(e.Left, item), translate(e.Right, item))
	case *grammar.CollectionExpression:
		b := e.NameBinding
		return clause{fmt.Sprintf("%s %s as %s { %s }", strings.ToLower(string(e.Op)),
			selectorText("", e.Selector.Path...), cmp.Or(b.Default, cmp.Or(b.Index, "_")+", "+cmp.Or(b.Value, "_")),
			translate(e.Inner, item).text), quantifierLevel}
	}
	match := e.(*grammar.MatchExpression)
	return translateMatch(match, "", item, match.Selector.Path)
}

// translateMatch translates a match. selector is the part of its path that is translated already, t is the type that
// this part selects, and rest is the remaining path.
func translateMatch(m *grammar.MatchExpression, selector string, t reflect.Type, rest []string) clause {
	switch kind := t.Kind(); {
	case len(rest) == 0:
	case kind == reflect.Pointer:
		return translateMatch(m, selector, t.Elem(), rest)
	case kind == reflect.Struct:
		if field, found := t.FieldByName(rest[0]); found {
			return translateMatch(m, selectorText(selector, rest[0]), field.Type, rest[1:])
		}
	case kind == reflect.Slice && strings.Trim(rest[0], "0123456789") != "": // one item must match
		inner := translateMatch(m, "item", t.Elem(), rest)
		return clause{fmt.Sprintf("any %s as item { %s }", selector, inner.text), quantifierLevel}
	case kind == reflect.Map && len(rest) > 1:
		inner := translateMatch(m, selectorText(selector, rest[0]), t.Elem(), rest[1:])
		if m.Operator.NotPresentDisposition() {
			return or(clause{quote(rest[0]) + " not in " + selector, matchLevel}, inner)
		}
		return and(clause{quote(rest[0]) + " in " + selector, matchLevel}, inner)
	}
	text := selectorText(selector, rest...) + " " + operators[m.Operator]
	if m.Value != nil {
		text += " " + quote(m.Value.Raw)
	}
	return clause{text, matchLevel}
}

// operators has the text of each operator, for a selector on its left.
var operators = map[grammar.MatchOperator]string{
	grammar.MatchEqual: "==", grammar.MatchNotEqual: "!=",
	grammar.MatchIn: "contains", grammar.MatchNotIn: "not contains",
	grammar.MatchContains: "contains", grammar.MatchNotContains: "not contains",
	grammar.MatchMatches: "matches", grammar.MatchNotMatches: "not matches",
	grammar.MatchIsEmpty: "is empty", grammar.MatchIsNotEmpty: "is not empty",
	grammar.MatchIsNil: "is nil", grammar.MatchIsNotNil: "is not nil",
}

// selectorText appends a path to the text of a selector, which may be empty.
func selectorText(text string, path ...string) string {
	for _, name := range path {
		if text == "" {
			text = name
		} else {
			text += "[" + quote(name) + "]"
		}
	}
	return text
}

// quote returns a string literal. It escapes double quotes as \x22, because the parser ends a literal at the first
// double quote, even after a backslash.
func quote(text string) string {
	quoted := strconv.Quote(text)
	return escapeSlash(`"` + strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `\x22`) + `"`)
}
