//go:build full

package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/store/storeio"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// GET /read returns the append-only log of values, in pages of about valuesBytes.
func TestLargeValuesComeInPages(t *testing.T) {
	const values, size = 70, 1_000_000
	book := newAddressBook()
	learner, reader := startNode(t, book, "learner1"), startNode(t, book, "client1")
	testutil.Must(t, learner.loop.Inspect(t.Context(), func() {
		for slot := range paxos.Slot(values) {
			applyValue(t, learner, slot+1, strings.Repeat("x", size))
		}
	}))
	path, got, pages := "/read?consistency=stale&timeout=20s", 0, 0
	for more := true; more; pages++ {
		status, b := reader.get(t, path)
		var page client.Page
		if err := json.Unmarshal(b, &page); err != nil || status != http.StatusOK || len(page.Values) == 0 {
			t.Fatalf("%s: %d, %v, %d values", path, status, err, len(page.Values))
		}
		for _, v := range page.Values {
			if got++; int(v.Slot) != got || len(v.Value) != size {
				t.Fatalf("value %d is %d bytes of slot %d", got, len(v.Value), v.Slot)
			}
		}
		more = page.More
		if page.Count != values || !more && got != values {
			t.Fatalf("%d of %d values, more: %v", got, page.Count, more)
		}
		path = fmt.Sprintf("/read?consistency=stale&timeout=20s&from=%d&position=%d",
			page.Next.Slot, page.Next.Position)
	}
	if 6*valuesBytes+storeio.MaxValuesLimit*100 > 64<<20 { // 6 bytes per escaped byte, plus 100 per value
		t.Error("a page may exceed the 64 MiB that a client service forwards")
	}
	if limit := valuesBytes / size; pages != (values+limit-1)/limit {
		t.Errorf("got %d pages, want full pages of %d values", pages, limit)
	}
}
