//go:build linux

package chaos

import (
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// A forgery tests the linearizability checker: it falsifies the output of operation i in the history of one key, and
// the checker must then reject the history. ok is false if the forged output would not certainly be illegal.
type forgery struct {
	name  string
	kind  string // of the operations whose answers are forged
	forge func(keyHistory []porcupine.Operation, i int, out opOutput) (forged opOutput, ok bool)
}

// lastAckedBefore returns the last operation of these kinds that was acknowledged before a time.
func lastAckedBefore(keyHistory []porcupine.Operation, time int64, kinds ...string) (last porcupine.Operation,
	found bool) {
	for _, op := range keyHistory {
		if op.Return < time && op.Output.(opOutput).outcome == acknowledged &&
			slices.Contains(kinds, op.Input.(opInput).kind) && (!found || op.Call > last.Call) {
			last, found = op, true
		}
	}
	return last, found
}

// staleValue forges a read that returns a value that was overwritten before the read began.
var staleValue = forgery{"an older value", "read",
	func(keyHistory []porcupine.Operation, i int, out opOutput) (opOutput, bool) {
		newer, found := lastAckedBefore(keyHistory, keyHistory[i].Call, "put", "swap", "write")
		if !found {
			return out, false
		}
		old, found := lastAckedBefore(keyHistory, newer.Call, "put", "swap", "write")
		if found {
			out.value = old.Input.(opInput).value
		}
		return out, found
	}}

// unwrittenValue forges a read that returns a value that nobody wrote.
var unwrittenValue = forgery{"a value that nobody wrote", "read",
	func(_ []porcupine.Operation, _ int, out opOutput) (opOutput, bool) {
		if out.value != "" {
			out.value += ","
		}
		out.value += "never"
		return out, true
	}}

// listForgery forges a read of a list that lacks an item that was acknowledged earlier.
func listForgery(name string, without func(items []string, at int) []string) forgery {
	return forgery{name, "read", func(keyHistory []porcupine.Operation, i int, out opOutput) (opOutput, bool) {
		last, found := lastAckedBefore(keyHistory, keyHistory[i].Call, "append")
		if !found {
			return out, false
		}
		items := strings.Split(out.value, ",")
		at := slices.Index(items, last.Input.(opInput).value)
		if at >= 0 {
			out.value = strings.Join(without(items, at), ",")
		}
		return out, at >= 0
	}}
}

var (
	lostAppend = listForgery("a lost append", func(items []string, at int) []string {
		return slices.Delete(items, at, at+1)
	})
	staleList = listForgery("an older list", func(items []string, at int) []string { return items[:at] })
)

// countIncrements counts the increments that match a condition.
func countIncrements(keyHistory []porcupine.Operation, match func(porcupine.Operation) bool) (n int) {
	for _, op := range keyHistory {
		if op.Input.(opInput).kind == "increment" && match(op) {
			n++
		}
	}
	return n
}

// lostIncrement forges a read of a sum that lacks an increment that was acknowledged earlier.
var lostIncrement = forgery{"a lost increment", "read",
	func(keyHistory []porcupine.Operation, i int, out opOutput) (opOutput, bool) {
		sum := countIncrements(keyHistory, func(op porcupine.Operation) bool { return op.Return < keyHistory[i].Call })
		out.value = strconv.Itoa(sum - 1)
		return out, sum > 0
	}}

// doubledIncrement forges a read of a sum that counts an increment twice.
var doubledIncrement = forgery{"a doubled increment", "read",
	func(keyHistory []porcupine.Operation, i int, out opOutput) (opOutput, bool) {
		sum := countIncrements(keyHistory, func(op porcupine.Operation) bool { return op.Call <= keyHistory[i].Return })
		out.value = strconv.Itoa(sum + 1)
		return out, true
	}}

// staleTokenWrite forges an accepted write with the fencing token of a lock's earlier holder. It lowers the token of
// the acknowledged write keyHistory[i], because a short history may have no write that was declined for its token.
var staleTokenWrite = forgery{"a write of an earlier holder", "write",
	func(keyHistory []porcupine.Operation, i int, out opOutput) (opOutput, bool) {
		holder, found := lastAckedBefore(keyHistory, keyHistory[i].Call, "acquire")
		found = found && out.outcome == acknowledged
		if found {
			in := keyHistory[i].Input.(opInput)
			in.token = holder.Output.(opOutput).token - 1
			keyHistory[i].Input = in
		}
		return out, found
	}}

// duplicateToken forges two holders of a lock with the same token.
var duplicateToken = forgery{"a token given twice", "acquire",
	func(keyHistory []porcupine.Operation, i int, out opOutput) (opOutput, bool) {
		holder, found := lastAckedBefore(keyHistory, keyHistory[i].Call, "acquire")
		if found {
			out.token = holder.Output.(opOutput).token
		}
		return out, found
	}}

// forgeriesPerKind is how many outputs of a history each forgery falsifies.
const forgeriesPerKind = 3

// checkForgeriesRejected tests the checker itself. It falsifies outputs of a legal history, one at a time, and fails
// unless the checker rejects each.
func (r *recorder) checkForgeriesRejected(model porcupine.Model, history []porcupine.Operation, kinds ...forgery) {
	for _, kind := range kinds {
		forged := 0
		for _, keyHistory := range sampleHistories(byKey(history)) {
			if forged < forgeriesPerKind && r.forgeOne(model, keyHistory, kind) {
				forged++
			}
		}
		if forged == 0 {
			r.report.Errorf("there is no answer in the history to forge %s", kind.name)
		}
	}
}

// forgeOne applies f to the first suitable operation in the second half of a key's history, and runs the checker. It
// reports whether there was such an operation.
func (r *recorder) forgeOne(model porcupine.Model, keyHistory []porcupine.Operation, f forgery) bool {
	half, forged := medianCallTime(keyHistory), slices.Clone(keyHistory)
	for i := range keyHistory {
		if keyHistory[i].Call < half || keyHistory[i].Input.(opInput).kind != f.kind {
			continue
		}
		out, ok := f.forge(forged, i, keyHistory[i].Output.(opOutput))
		if !ok {
			continue
		}
		forged[i].Output = out
		if result := porcupine.CheckOperationsTimeout(model, forged, checkLimit); result != porcupine.Illegal {
			r.report.Errorf("%s goes unnoticed: %s: %+v -> %+v", f.name, result, forged[i].Input, out)
		}
		return true
	}
	return false
}

// sampleHistories returns a sample of the keys' histories, spread over the whole run.
func sampleHistories(parts [][]porcupine.Operation) (some [][]porcupine.Operation) {
	for i := 0; i < len(parts); i += max(1, len(parts)/(4*forgeriesPerKind)) {
		some = append(some, parts[i])
	}
	return some
}

// medianCallTime returns the median call time of a history's operations.
func medianCallTime(keyHistory []porcupine.Operation) int64 {
	var calls []int64
	for _, op := range keyHistory {
		calls = append(calls, op.Call)
	}
	slices.Sort(calls)
	return calls[len(calls)/2]
}
