//go:build full && linux

package chaos

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
)

// historyCase is a handwritten history with the linearizability checker's expected verdict. In the names of the cases,
// an "unknown" write is one that got no answer, and a "declined" write is one whose condition failed.
type historyCase struct {
	name    string
	legal   bool
	history opList
}

type opList = []porcupine.Operation

// op returns an operation that was called and answered at these times.
func op(call, end int64, in opInput, out opOutput) porcupine.Operation {
	return porcupine.Operation{Input: in, Call: call, Output: out, Return: end}
}

// unanswered returns an operation that was called and never answered.
func unanswered(call int64, in opInput) porcupine.Operation {
	return op(call, math.MaxInt64, in, opOutput{outcome: unknown})
}

// withValue returns an output with a value. declinedWith returns the output of a failed condition.
func withValue(value string) opOutput    { return opOutput{value: value} }
func declinedWith(value string) opOutput { return opOutput{value: value, outcome: declined} }

var (
	readInput = opInput{kind: "read"}
	okOutput  = opOutput{}
)

// checkCases compares the checker's verdicts with the expected ones. They must be the same with and without prune,
// which drops the unanswered writes that no read has seen.
func checkCases(t *testing.T, model porcupine.Model, cases []historyCase) {
	t.Helper()
	for _, v := range cases {
		want := porcupine.CheckResult(porcupine.Illegal)
		if v.legal {
			want = porcupine.Ok
		}
		for _, history := range []opList{v.history, prune(v.history)} {
			if got := porcupine.CheckOperationsTimeout(model, history, checkLimit); got != want {
				t.Errorf("%s: %s, want %s", v.name, got, want)
			}
		}
	}
}

func TestRegisterModelAcceptsOnlyLegalHistories(t *testing.T) {
	put := func(v string) opInput { return opInput{kind: "put", value: v} }
	swap := func(old, v string) opInput { return opInput{kind: "swap", old: old, value: v} }
	a, b := op(1, 2, put("a"), okOutput), op(3, 4, put("b"), okOutput)
	checkCases(t, registerModel, []historyCase{
		{"what was written is read", true, opList{a, op(3, 4, readInput, withValue("a"))}},
		{"a forged read: an older value", false, opList{a, b, op(5, 6, readInput, withValue("a"))}},
		{"a forged read: nobody wrote it", false, opList{a, b, op(5, 6, readInput, withValue("c"))}},
		{"a forged read: the key is gone", false, opList{a, b, op(5, 6, readInput, withValue(""))}},
		{"concurrent puts, in either order", true,
			opList{op(1, 5, put("a"), okOutput), b, op(6, 7, readInput, withValue("a"))}},
		{"concurrent puts, seen in both orders", false, opList{op(1, 5, put("a"), okOutput), b,
			op(6, 7, readInput, withValue("a")), op(8, 9, readInput, withValue("b"))}},
		{"an unknown put that takes effect late", true,
			opList{unanswered(1, put("a")), op(2, 3, readInput, withValue("")), op(4, 5, readInput, withValue("a"))}},
		{"an unknown put that is seen and then disappears", false,
			opList{unanswered(1, put("a")), op(2, 3, readInput, withValue("a")), op(4, 5, readInput, withValue(""))}},
		{"an unknown put that takes effect twice", false,
			opList{unanswered(1, put("a")), op(2, 3, readInput, withValue("a")),
				op(4, 5, put("b"), okOutput), op(6, 7, readInput, withValue("b")),
				op(8, 9, readInput, withValue("a"))}},
		{"an unknown put that never takes effect", true,
			opList{unanswered(1, put("a")), op(2, 3, readInput, withValue(""))}},
		{"a value is read before its put began", false,
			opList{op(1, 2, readInput, withValue("a")), unanswered(3, put("a"))}},
		{"a swap that expects the current value", true,
			opList{a, op(3, 4, swap("a", "b"), okOutput), op(5, 6, readInput, withValue("b"))}},
		{"a swap that succeeds with a wrong old value", false, opList{a, op(3, 4, swap("", "b"), okOutput)}},
		{"a declined swap that takes effect", false,
			opList{a, op(3, 4, swap("c", "b"), declinedWith("a")), op(5, 6, readInput, withValue("b"))}},
		{"a swap that was declined without a reason", false, opList{a, op(3, 4, swap("a", "b"), declinedWith("a"))}},
		{"a declined swap that shows the value", true, opList{a, op(3, 4, swap("c", "b"), declinedWith("a"))}},
		{"a declined swap that shows a wrong value", false, opList{a, op(3, 4, swap("c", "b"), declinedWith("d"))}},
		{"two swaps of the same value", false,
			opList{op(1, 9, swap("", "a"), okOutput), op(1, 9, swap("", "b"), okOutput)}},
		{"an unknown swap that takes effect", true,
			opList{a, unanswered(3, swap("a", "b")), op(4, 5, readInput, withValue("b"))}},
		{"an unknown swap that takes effect with a wrong old value", false,
			opList{a, unanswered(3, swap("c", "b")), op(4, 5, readInput, withValue("b"))}},
		{"a swap of what an unknown put wrote", true,
			opList{unanswered(1, put("a")), op(2, 3, swap("a", "b"), okOutput)}},
	})
}

// prune takes the positions of unanswered appends from a later read. Otherwise 20 appends would have more orders than
// the checker can try.
func TestPrunePlacesUnknownAppends(t *testing.T) {
	var history opList
	var items []string
	for i := range 20 {
		item := strconv.Itoa(i)
		history, items = append(history, unanswered(int64(i), opInput{kind: "append", value: item})),
			append(items, item)
	}
	slices.Reverse(items)
	history = append(history, op(30, 31, readInput, withValue(strings.Join(items, ","))))
	if got := porcupine.CheckOperationsTimeout(listModel, prune(history), checkLimit); got != porcupine.Ok {
		t.Errorf("verdict = %s, want Ok", got)
	}
}

func TestListModelAcceptsOnlyLegalHistories(t *testing.T) {
	add := func(v string) opInput { return opInput{kind: "append", value: v} }
	withCount := func(count int) opOutput { return opOutput{count: count} }
	a, b := op(1, 2, add("a"), withCount(1)), op(3, 4, add("b"), withCount(2))
	checkCases(t, listModel, []historyCase{
		{"what was appended is read", true, opList{a, b, op(5, 6, readInput, withValue("a,b"))}},
		{"a forged read: a lost append", false, opList{a, b, op(5, 6, readInput, withValue("b"))}},
		{"a forged read: an older list", false, opList{a, b, op(5, 6, readInput, withValue("a"))}},
		{"a forged read: another order", false, opList{a, b, op(5, 6, readInput, withValue("b,a"))}},
		{"a forged read: nobody appended it", false, opList{a, b, op(5, 6, readInput, withValue("a,b,c"))}},
		{"an append that is there twice", false, opList{a, unanswered(3, add("c")),
			op(4, 5, readInput, withValue("a,c")), op(6, 7, readInput, withValue("a,c,c"))}},
		{"an append that overwrote another", false, opList{a, op(3, 4, add("b"), withCount(1))}},
		{"an unknown append that takes effect late", true,
			opList{unanswered(1, add("c")), op(2, 3, add("a"), withCount(1)), op(4, 5, readInput, withValue("a,c"))}},
		{"an unknown append that never takes effect", true,
			opList{a, unanswered(2, add("c")), op(5, 6, readInput, withValue("a"))}},
		{"concurrent appends, seen in both orders", false, opList{unanswered(1, add("a")), unanswered(1, add("b")),
			op(2, 3, readInput, withValue("a,b")), op(2, 3, readInput, withValue("b,a"))}},
	})
}

func TestCounterModelAcceptsOnlyLegalHistories(t *testing.T) {
	increment := opInput{kind: "increment"}
	first, second := op(1, 2, increment, withValue("1")), op(3, 4, increment, withValue("2"))
	checkCases(t, counterModel, []historyCase{
		{"each increment counts once", true, opList{first, second, op(5, 6, readInput, withValue("2"))}},
		{"a forged read: a lost increment", false, opList{first, second, op(5, 6, readInput, withValue("1"))}},
		{"a forged read: a doubled increment", false, opList{first, second, op(5, 6, readInput, withValue("3"))}},
		{"a retried increment counts twice", false,
			opList{op(1, 9, increment, withValue("1")), op(2, 3, readInput, withValue("2"))}},
		{"two increments return the same sum", false,
			opList{op(1, 9, increment, withValue("1")), op(1, 9, increment, withValue("1"))}},
		{"an increment is seen before it is acknowledged", true,
			opList{op(1, 9, increment, withValue("1")), op(2, 3, readInput, withValue("1"))}},
		{"an increment is seen before it began", false,
			opList{op(1, 2, readInput, withValue("1")), op(3, 4, increment, withValue("1"))}},
	})
}

// Each holder of a lock gets a higher fencing token, and writes the lock's record with it.
func TestLockModelAcceptsOnlyLegalHistories(t *testing.T) {
	acquire := opInput{kind: "acquire"}
	hold := func(call, end int64, token uint64) porcupine.Operation {
		return op(call, end, acquire, opOutput{token: token})
	}
	write := func(token uint64, v string) opInput { return opInput{kind: "write", token: token, value: v} }
	release := func(token uint64) opInput { return opInput{kind: "release", token: token} }
	acquire5, a, acquire7 := hold(1, 2, 5), op(3, 4, write(5, "a"), okOutput), hold(5, 6, 7)
	checkCases(t, lockModel, []historyCase{
		{"each holder writes while it has the lock", true,
			opList{acquire5, a, acquire7, op(7, 8, write(7, "b"), okOutput), op(9, 10, readInput, withValue("b"))}},
		{"a write of an earlier holder", false, opList{acquire5, a, acquire7, op(7, 8, write(5, "b"), okOutput)}},
		{"a write of an earlier holder is declined", true,
			opList{acquire5, a, acquire7, op(7, 8, write(5, "b"), declinedWith("")),
				op(9, 10, readInput, withValue("a"))}},
		{"a declined write of an earlier holder is seen", false, opList{acquire5, a, acquire7,
			op(7, 8, write(5, "b"), declinedWith("")), op(9, 10, readInput, withValue("b"))}},
		{"an unknown write of an earlier holder, in time", true,
			opList{acquire5, unanswered(3, write(5, "b")), op(4, 5, readInput, withValue("b")), acquire7}},
		{"an unknown write of an earlier holder, too late", false, opList{acquire5, unanswered(3, write(5, "b")),
			acquire7, op(7, 8, readInput, withValue("")), op(9, 10, readInput, withValue("b"))}},
		{"a token that is given twice", false, opList{acquire5, hold(5, 6, 5)}},
		{"a token that is lower than the last", false, opList{acquire5, hold(5, 6, 4)}},
		{"a write after the lock was released", false,
			opList{acquire5, op(3, 4, release(5), okOutput), op(5, 6, write(5, "b"), okOutput)}},
		{"a write with a token that was declined before", false,
			opList{acquire5, op(3, 4, write(5, "a"), declinedWith("")), op(5, 6, write(5, "b"), okOutput)}},
		{"a forged read: an older record", false,
			opList{acquire5, a, op(5, 6, write(5, "b"), okOutput), op(7, 8, readInput, withValue("a"))}},
	})
}
