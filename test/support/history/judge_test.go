package history

import (
	"strings"
	"testing"
	"time"

	"paxos/client"
)

// TestJudgeDetectsForgedLogs checks that Judge accepts valid logs, and names the violation in each invalid log.
func TestJudgeDetectsForgedLogs(t *testing.T) {
	// The test's own values begin with "my-". a and b were acknowledged, c was refused, and the outcome of d is
	// unknown.
	h := New("my-")
	h.Record("my-a", Acknowledged, client.Sent{Slot: 1})
	h.Record("my-b", Acknowledged, client.Sent{Slot: 2})
	h.Record("my-c", Refused, client.Sent{})
	h.Record("my-d", Unknown, client.Sent{})
	a, b, d := client.Value{Slot: 1, Value: "my-a"}, client.Value{Slot: 2, Value: "my-b"},
		client.Value{Slot: 3, Value: "my-d"}
	for name, forged := range map[string]struct {
		log  []client.Value
		want string
	}{
		"a valid log":                {[]client.Value{a, b}, ""},
		"an unknown value applied":   {[]client.Value{a, b, d}, ""},
		"another test's value":       {[]client.Value{a, b, {Slot: 3, Value: "x"}}, ""},
		"an acknowledged value lost": {[]client.Value{a}, "lost"},
		"a value in the wrong slot":  {[]client.Value{a, {Slot: 5, Value: "my-b"}}, "stands at 5.0"},
		"a value twice":              {[]client.Value{a, b, {Slot: 3, Value: "my-a"}}, "twice"},
		"an unknown value twice":     {[]client.Value{a, b, d, {Slot: 4, Value: "my-d"}}, "twice"},
		"a refused value applied":    {[]client.Value{a, b, {Slot: 3, Value: "my-c"}}, "refused as not applied"},
		"a value that nobody sent":   {[]client.Value{a, b, {Slot: 3, Value: "my-x"}}, "never sent"},
		"two values in one place":    {[]client.Value{a, b, {Slot: 2, Value: "my-d"}}, "out of order"},
		"a log in another order":     {[]client.Value{b, a}, "out of order"},
	} {
		violations := strings.Join(h.Judge(forged.log), "; ")
		if forged.want == "" && violations != "" {
			t.Errorf("%s: got %q, want no violation", name, violations)
		}
		if forged.want != "" && !strings.Contains(violations, forged.want) {
			t.Errorf("%s: got %q, want %q", name, violations, forged.want)
		}
	}
}

// A send that began after another was answered must follow it in the log. Concurrent sends may be in either order. The
// first send lasts from second 0 to 2, and is at slot 5, position 2. Each case is a second send.
func TestJudgeChecksRealTimeOrder(t *testing.T) {
	zero := time.Now()
	at := func(second int) time.Time { return zero.Add(time.Duration(second) * time.Second) }
	for name, x := range map[string]struct {
		second        acknowledgedSend
		wantViolation bool
	}{
		"later, in a later slot":         {acknowledgedSend{client.Value{Value: "b", Slot: 6}, at(3), at(4)}, false},
		"later, in an earlier slot":      {acknowledgedSend{client.Value{Value: "b", Slot: 4}, at(3), at(4)}, true},
		"concurrent, in an earlier slot": {acknowledgedSend{client.Value{Value: "b", Slot: 4}, at(1), at(4)}, false},
		"later, at an earlier position": {acknowledgedSend{client.Value{Value: "b", Slot: 5, Position: 1}, at(3),
			at(4)},
			true},
		"later, at a later position": {acknowledgedSend{client.Value{Value: "b", Slot: 5, Position: 3}, at(3), at(4)},
			false},
		"without a start time": {acknowledgedSend{client.Value{Value: "b", Slot: 4}, time.Time{}, at(4)}, false},
	} {
		h := New("")
		h.acknowledged["a"] = acknowledgedSend{client.Value{Value: "a", Slot: 5, Position: 2}, at(0), at(2)}
		h.acknowledged["b"] = x.second
		if violations := h.realTimeViolations(); (len(violations) > 0) != x.wantViolation {
			t.Errorf("%s: violations %q, want some = %v", name, violations, x.wantViolation)
		}
	}
}
