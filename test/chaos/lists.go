//go:build linux

package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"paxos/internal/base/sleep"
)

// listUsers append unique items to lists, and read whole lists linearizably. Any lost, duplicated or reordered item
// stays visible.
func listUsers() *workload {
	return &workload{
		name: "lists", model: lists, ways: []forgery{lostAppend, cutOff, foreign},
		workers: slices.Repeat([]worker{useLists}, 8),
		least: map[string]int{
			"append": 100, "read": 100, "append acknowledged": 50, "read acknowledged": 50},
		leastPerLearner: 10,
	}
}

func useLists(ctx context.Context, u *user) {
	for n := 0; ctx.Err() == nil; n++ {
		key := u.r.draw(u.dice, "lists", 4, 50)
		var ok bool
		if u.dice.IntN(2) == 0 {
			ok = u.write(asked{key: key, kind: "append", value: fmt.Sprintf("%d-%d", u.id, n)}).fate == acknowledged
		} else {
			_, ok = u.read(u.reader(), key)
		}
		if !ok {
			sleep.For(ctx, 20*time.Millisecond)
		}
	}
}

// itemized returns a list's items separated by commas, and any other value unchanged.
func itemized(value string) string {
	var items []string
	if json.Unmarshal([]byte(value), &items) != nil {
		return value
	}
	return strings.Join(items, ",")
}
