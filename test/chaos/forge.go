//go:build linux

package chaos

import (
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// A forgery returns a false answer for one operation of a key's history. ok is false if this kind of forgery cannot
// make the answer certainly wrong.
type forgery struct {
	name  string
	kind  string // of the operations whose answers are forged
	forge func(part []porcupine.Operation, i int, out told) (forged told, ok bool)
}

// before returns the last operation of these kinds that was acknowledged before a time.
func before(part []porcupine.Operation, time int64, kinds ...string) (last porcupine.Operation, found bool) {
	for _, op := range part {
		if op.Return < time && op.Output.(told).fate == acknowledged && slices.Contains(kinds, op.Input.(asked).kind) && (!found || op.Call > last.Call) {
			last, found = op, true
		}
	}
	return last, found
}

// older forges a read that returns a value that was overwritten before the read began.
var older = forgery{"an older value", "read", func(part []porcupine.Operation, i int, out told) (told, bool) {
	newer, found := before(part, part[i].Call, "put", "swap", "write")
	if !found {
		return out, false
	}
	old, found := before(part, newer.Call, "put", "swap", "write")
	if found {
		out.value = old.Input.(asked).value
	}
	return out, found
}}

// foreign forges a read that returns a value that nobody wrote.
var foreign = forgery{"a value that nobody wrote", "read", func(_ []porcupine.Operation, _ int, out told) (told, bool) {
	if out.value != "" {
		out.value += ","
	}
	out.value += "never"
	return out, true
}}

// shorter forges a read of a list that lacks an item that was acknowledged earlier.
func shorter(name string, without func(items []string, at int) []string) forgery {
	return forgery{name, "read", func(part []porcupine.Operation, i int, out told) (told, bool) {
		last, found := before(part, part[i].Call, "append")
		if !found {
			return out, false
		}
		items := strings.Split(out.value, ",")
		at := slices.Index(items, last.Input.(asked).value)
		if at >= 0 {
			out.value = strings.Join(without(items, at), ",")
		}
		return out, at >= 0
	}}
}

var (
	lostAppend = shorter("a lost append", func(items []string, at int) []string {
		return slices.Delete(items, at, at+1)
	})
	cutOff = shorter("an older list", func(items []string, at int) []string { return items[:at] })
)

// increments counts the increments that match a condition.
func increments(part []porcupine.Operation, so func(porcupine.Operation) bool) (n int) {
	for _, op := range part {
		if op.Input.(asked).kind == "increment" && so(op) {
			n++
		}
	}
	return n
}

// tooFew forges a read of a sum that lacks an increment that was acknowledged earlier.
var tooFew = forgery{"a lost increment", "read", func(part []porcupine.Operation, i int, out told) (told, bool) {
	sum := increments(part, func(op porcupine.Operation) bool { return op.Return < part[i].Call })
	out.value = strconv.Itoa(sum - 1)
	return out, sum > 0
}}

// tooMany forges a read of a sum that counts an increment twice.
var tooMany = forgery{"a doubled increment", "read", func(part []porcupine.Operation, i int, out told) (told, bool) {
	sum := increments(part, func(op porcupine.Operation) bool { return op.Call <= part[i].Return })
	out.value = strconv.Itoa(sum + 1)
	return out, true
}}

// letIn forges an accepted write with an earlier holder's token. It lowers the token of the acknowledged write part[i],
// because a short history may have no write that was declined for its token.
var letIn = forgery{"a write of an earlier holder", "write",
	func(part []porcupine.Operation, i int, out told) (told, bool) {
		holder, found := before(part, part[i].Call, "acquire")
		found = found && out.fate == acknowledged
		if found {
			in := part[i].Input.(asked)
			in.token = holder.Output.(told).token - 1
			part[i].Input = in
		}
		return out, found
	}}

// twice forges two holders of a lock with the same token.
var twice = forgery{"a token given twice", "acquire", func(part []porcupine.Operation, i int, out told) (told, bool) {
	holder, found := before(part, part[i].Call, "acquire")
	if found {
		out.token = holder.Output.(told).token
	}
	return out, found
}}

// forgeries is how many answers of a history are forged in each way.
const forgeries = 3

// forge falsifies answers of a legal history, one at a time, and fails unless the checker rejects each. A checker that
// misses a wrong answer proves nothing.
func (r *recorder) forge(model porcupine.Model, history []porcupine.Operation, ways ...forgery) {
	for _, way := range ways {
		forged := 0
		for _, part := range spread(byKey(history)) {
			if forged < forgeries && r.lie(model, part, way) {
				forged++
			}
		}
		if forged == 0 {
			r.report.Errorf("there is no answer in the history to forge %s", way.name)
		}
	}
}

// lie forges an answer of the second half of a key's history, if there is one
// that can be forged in this way.
func (r *recorder) lie(model porcupine.Model, part []porcupine.Operation, way forgery) bool {
	half, lie := middle(part), slices.Clone(part)
	for i := range part {
		if part[i].Call < half || part[i].Input.(asked).kind != way.kind {
			continue
		}
		out, ok := way.forge(lie, i, part[i].Output.(told))
		if !ok {
			continue
		}
		lie[i].Output = out
		if result := porcupine.CheckOperationsTimeout(model, lie, checkLimit); result != porcupine.Illegal {
			r.report.Errorf("%s goes unnoticed: %s: %+v -> %+v", way.name, result, lie[i].Input, out)
		}
		return true
	}
	return false
}

// spread returns a sample of the parts, spread over the whole run.
func spread(parts [][]porcupine.Operation) (some [][]porcupine.Operation) {
	for i := 0; i < len(parts); i += max(1, len(parts)/(4*forgeries)) {
		some = append(some, parts[i])
	}
	return some
}

// middle is the time of the operation in the middle of a history.
func middle(part []porcupine.Operation) int64 {
	var calls []int64
	for _, op := range part {
		calls = append(calls, op.Call)
	}
	slices.Sort(calls)
	return calls[len(calls)/2]
}
