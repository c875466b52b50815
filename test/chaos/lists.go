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

// listUsers returns the workload that appends unique items to lists, and reads whole lists linearizably. Any lost,
// duplicated or reordered item stays visible.
func listUsers() *workload {
	return &workload{
		name: "lists", model: listModel, forgeries: []forgery{lostAppend, staleList, unwrittenValue},
		workers: slices.Repeat([]worker{useLists}, 8),
		minCounts: map[string]int{
			"append": 100, "read": 100, "append acknowledged": 50, "read acknowledged": 50},
		minReadsPerLearner: 10,
	}
}

func useLists(ctx context.Context, u *user) {
	for n := 0; ctx.Err() == nil; n++ {
		key := u.rec.pickKey(u.rng, "lists", 4, 50)
		var ok bool
		if u.rng.IntN(2) == 0 {
			ok = u.write(opInput{key: key, kind: "append",
				value: fmt.Sprintf("%d-%d", u.id, n)}).outcome == acknowledged
		} else {
			_, ok = u.read(u.randomReader(), key)
		}
		if !ok {
			sleep.For(ctx, 20*time.Millisecond)
		}
	}
}

// joinItems returns a list's items separated by commas, and any other value unchanged.
func joinItems(value string) string {
	var items []string
	if json.Unmarshal([]byte(value), &items) != nil {
		return value
	}
	return strings.Join(items, ",")
}
