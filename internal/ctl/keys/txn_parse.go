package keys

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/paxos"
)

// bareCondition matches exists(KEY) and missing(KEY). fullCondition matches FIELD(KEY) RELATION OPERAND. Keys and
// operands may be quoted.
var (
	bareCondition = regexp.MustCompile(`^(exists|missing)\s*\(\s*("(?:[^"\\]|\\.)*"|[^\s"()]+)\s*\)$`)
	fullCondition = regexp.MustCompile(`^(value|val|mod|create|version|ver)\s*\(\s*("(?:[^"\\]|\\.)*"|[^\s"()]+)\s*\)\s*(=|!=|<|>)\s*("(?:[^"\\]|\\.)*"|[^\s"]+)$`)
)

func parseCondition(line string) (client.Condition, error) {
	if m := bareCondition.FindStringSubmatch(line); m != nil {
		key, err := unquote(m[2])
		if m[1] == "exists" {
			return client.Exists(key), err
		}
		return client.Missing(key), err
	}
	m := fullCondition.FindStringSubmatch(line)
	if m == nil {
		return client.Condition{}, exit.Usagef("%q is not a condition, such as value(\"KEY\") = \"TEXT\", "+
			"mod(\"KEY\") > 5, exists(\"KEY\")", line)
	}
	key, err := unquote(m[2])
	if err != nil {
		return client.Condition{}, err
	}
	text, err := unquote(m[4])
	if err != nil {
		return client.Condition{}, err
	}
	c := client.ValueIs(key, text)
	c.Is = m[3]
	if strings.HasPrefix(m[1], "val") {
		return c, nil
	}
	n, err := paxos.ParseUint(text)
	if err != nil {
		return c, exit.Usagef("%q: %q is not a whole number", line, text)
	}
	c.Value, c.ValueBase64 = nil, nil
	switch number := paxos.Number(n); m[1] {
	case "mod":
		c.Mod = &number
	case "create":
		c.Create = &number
	default:
		c.Version = &number
	}
	return c, nil
}

func unquote(word string) (string, error) {
	if !strings.HasPrefix(word, `"`) {
		return word, nil
	}
	text, err := strconv.Unquote(word)
	if err != nil {
		return "", exit.Usagef("%s is not valid quoted text; \\\" stands for a quote in it", word)
	}
	return text, nil
}

// wordPattern matches one word: in double quotes, in single quotes, or bare.
var wordPattern = regexp.MustCompile(`^(?:"(?:[^"\\]|\\.)*"|'[^']*'|[^\s"'][^\s]*)`)

// splitWords splits a line at spaces outside quotes.
func splitWords(line string) (list []string, err error) {
	for rest := strings.TrimSpace(line); rest != ""; rest = strings.TrimSpace(rest) {
		word := wordPattern.FindString(rest)
		if word == "" {
			return nil, exit.Usagef("%q: a quote is not closed", line)
		}
		rest = rest[len(word):]
		if strings.HasPrefix(word, "'") {
			list = append(list, strings.Trim(word, "'"))
			continue
		}
		text, err := unquote(word)
		if err != nil {
			return nil, err
		}
		list = append(list, text)
	}
	return list, nil
}

func parseOperation(line string) (client.Operation, error) {
	list, err := splitWords(line)
	if err != nil {
		return client.Operation{}, err
	}
	verb, args := list[0], list[1:]
	prefix, all := false, false
	if at := slices.Index(args, "--all"); at >= 0 && verb == "del" {
		all, args = true, slices.Delete(args, at, at+1)
	}
	if at := slices.Index(args, "--prefix"); at >= 0 && (verb == "get" || verb == "del") {
		prefix, args = true, slices.Delete(args, at, at+1)
	}
	if verb == "incr" && len(args) == 1 {
		args = append(args, "1")
	}
	switch {
	case verb == "put" && len(args) == 2:
		return client.ThenPut(args[0], args[1]), nil
	case verb == "get" && len(args) == 1:
		return client.ThenGet(client.KeySpan{Key: args[0], Prefix: prefix}), nil
	case verb == "del" && len(args) == 1:
		op := client.ThenDelete(client.KeySpan{Key: args[0], Prefix: prefix})
		op.Delete.All = all && prefix && args[0] == "" // the only delete that needs it
		return op, nil
	case verb == "incr" && len(args) == 2:
		by, err := strconv.ParseInt(args[1], 10, 64)
		if err != nil {
			return client.Operation{}, exit.Usagef("%q: %q is not a whole number of 64 bits", line, args[1])
		}
		return client.ThenIncrement(args[0], by), nil
	case verb == "append" && len(args) == 2:
		if json.Valid([]byte(args[1])) {
			return client.ThenAppend(args[0], json.RawMessage(args[1])), nil
		}
		return client.ThenAppend(args[0], args[1]), nil
	}
	return client.Operation{},
		exit.Usagef("%q is not one of put KEY VALUE, get KEY, del KEY, incr KEY [BY], append KEY ITEM", line)
}
