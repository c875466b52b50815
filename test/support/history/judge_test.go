package history

import (
	"strings"
	"testing"
	"time"

	"paxos/client"
)

// TestJudgeDetectsForgedLogs checks that Judge accepts valid logs, and names the violation in each invalid log.
func TestJudgeDetectsForgedLogs(t *testing.T) {
	h := New("my-")
	h.Record("my-a", Acknowledged, client.Sent{Slot: 1})
	h.Record("my-b", Acknowledged, client.Sent{Slot: 2})
	h.Record("my-c", Refused, client.Sent{})
	h.Record("my-d", Unknown, client.Sent{})
	a, b, d := client.Value{Slot: 1, Value: "my-a"}, client.Value{Slot: 2, Value: "my-b"}, client.Value{Slot: 3, Value: "my-d"}
	for name, forged := range map[string]struct {
		log  []client.Value
		want string
	}{
		"a right log":              {[]client.Value{a, b}, ""},
		"an unknown that applied":  {[]client.Value{a, b, d}, ""},
		"one of somebody else":     {[]client.Value{a, b, {Slot: 3, Value: "x"}}, ""},
		"an acknowledged one lost": {[]client.Value{a}, "lost"},
		"one elsewhere":            {[]client.Value{a, {Slot: 5, Value: "my-b"}}, "stands at 5.0"},
		"one twice":                {[]client.Value{a, b, {Slot: 3, Value: "my-a"}}, "twice"},
		"an unknown one twice":     {[]client.Value{a, b, d, {Slot: 4, Value: "my-d"}}, "twice"},
		"a refused one applied":    {[]client.Value{a, b, {Slot: 3, Value: "my-c"}}, "refused as not applied"},
		"one that nobody sent":     {[]client.Value{a, b, {Slot: 3, Value: "my-x"}}, "never sent"},
		"two in one place":         {[]client.Value{a, b, {Slot: 2, Value: "my-d"}}, "out of order"},
		"a log in another order":   {[]client.Value{b, a}, "out of order"},
	} {
		violations := strings.Join(h.Judge(forged.log), "; ")
		if forged.want == "" && violations != "" {
			t.Errorf("%s: judged wrong: %s", name, violations)
		}
		if forged.want != "" && !strings.Contains(violations, forged.want) {
			t.Errorf("%s: got %q, want %q", name, violations, forged.want)
		}
	}
}

// A send that began after another was answered must follow it in the log. Concurrent sends may be in either order.
func TestJudgeChecksRealTimeOrder(t *testing.T) {
	zero := time.Now()
	at := func(second int) time.Time { return zero.Add(time.Duration(second) * time.Second) }
	for name, x := range map[string]struct {
		second acknowledgedSend
		wrong  bool
	}{
		"after it, and behind it": {acknowledgedSend{client.Value{Value: "b", Slot: 6}, at(3), at(4)}, false},
		"after it, and before it": {acknowledgedSend{client.Value{Value: "b", Slot: 4}, at(3), at(4)}, true},
		"at once, and before it":  {acknowledgedSend{client.Value{Value: "b", Slot: 4}, at(1), at(4)}, false},
		"in one slot, and before": {acknowledgedSend{client.Value{Value: "b", Slot: 5, Position: 1}, at(3), at(4)},
			true},
		"in one slot, and behind": {acknowledgedSend{client.Value{Value: "b", Slot: 5, Position: 3}, at(3), at(4)},
			false},
		"without a known beginning": {acknowledgedSend{client.Value{Value: "b", Slot: 4}, time.Time{}, at(4)}, false},
	} {
		h := New("")
		h.acknowledged["a"] = acknowledgedSend{client.Value{Value: "a", Slot: 5, Position: 2}, at(0), at(2)}
		h.acknowledged["b"] = x.second
		if violations := h.realTimeViolations(); (len(violations) > 0) != x.wrong {
			t.Errorf("%s: %q", name, violations)
		}
	}
}
