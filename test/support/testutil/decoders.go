package testutil

import (
	"runtime"
	"strconv"
	"strings"
	"testing"

	"paxos/internal/base/raced"
)

// Allocated returns how many bytes the whole process allocates while f runs. No other test may run meanwhile.
func Allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// CheckAllocationBound fails if decode allocates more than a small multiple of its input, garbage included.
func CheckAllocationBound(t testing.TB, what string, inputBytes int, decode func()) {
	t.Helper()
	multiple, fixed := 16, 4<<20
	if raced.On {
		multiple *= 2 // with the detector, a buffer that grows is allocated twice
	}
	if got := Allocated(decode); got > multiple*inputBytes+fixed {
		t.Errorf("%s: %d bytes took %d, %d times as many", what, inputBytes, got, got/inputBytes)
	}
}

// ExtremeJSON returns the widest, deepest and longest JSON documents of about size bytes, by name. list and text are
// templates: the %s in list is replaced by a JSON list, and the %s in text by a JSON string.
func ExtremeJSON(list, text string, size int) map[string]string {
	fill := func(template, part string) string { return strings.Replace(template, "%s", part, 1) }
	var fields strings.Builder
	for i := 0; fields.Len() < size; i++ {
		fields.WriteString(`"f` + strconv.Itoa(i) + `":0,`)
	}
	return map[string]string{
		"many objects": fill(list, "["+strings.Repeat("{},", size/3)+"{}]"),
		"many numbers": fill(list, "["+strings.Repeat("0,", size/2)+"0]"),
		"many fields":  "{" + fields.String() + `"f":0}`,
		"deep lists":   fill(list, strings.Repeat("[", size/2)+strings.Repeat("]", size/2)),
		"deep objects": fill(list, "["+strings.Repeat(`{"txn":`, size/8)+"0"+strings.Repeat("}", size/8)+"]"),
		"a long text":  fill(text, `"`+strings.Repeat("AAAA", size/4)+`"`),
	}
}
