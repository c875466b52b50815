package store

import (
	"context"
	"hash/crc32"
	"math"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
)

// hashPageKeys is how many keys hash reads before it gives up the processor.
const hashPageKeys = 1024

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// hashKeys answers a query of the kind Hash. It reads page by page, so that other large reads can run while it reads a
// whole disk.
func hashKeys(ctx context.Context, view kv.UserView, revision kv.Revision) (_ uint64, err error) {
	// Only a caller who may read the whole store may hash it.
	if _, fail := view.Unrestricted(); fail != nil {
		return 0, FailureError(fail)
	}
	t := budget.TicketOf(ctx)
	if capacity, _ := t.Room(); view.OnDisk() {
		// Reserve memory for a page and the copy of one value. Cover fails at once if there is no room.
		err = t.Cover(min(2*kv.MaxValue, capacity))
	}
	h := hasher{view: view, nextPage: &kv.Range{Span: kv.Prefix(""), Revision: revision, Limit: hashPageKeys,
		NoCount: true}}
	for err == nil && h.nextPage != nil {
		if err = ctx.Err(); err == nil {
			err = t.Work(ctx, h.addPage)
		}
	}
	return uint64(h.sum), err
}

type hasher struct {
	view     kv.UserView
	nextPage *kv.Range // nil after the last page
	sum      uint32
	buffer   []byte
}

func (h *hasher) addPage() error {
	var loads kv.Loads
	result := h.view.Deferring(&loads).Read(RangeQuery(h.nextPage).Txn, math.MaxInt)
	if result.Failure != nil {
		return StateError(h.view, result.Failure)
	}
	page := result.Responses[0]
	n := loads.Shorten(len(page.KVs), kv.MaxValue)
	if err := loads.Load(); err != nil {
		return lostError(err)
	}
	for _, keyValue := range page.KVs[:n] {
		h.buffer = putKeyValue(h.buffer[:0], keyValue)
		h.sum = crc32.Update(h.sum, castagnoli, h.buffer)
	}
	if page.More || n < len(page.KVs) {
		h.nextPage.Key = KeyAfter(page.KVs[n-1].Key)
	} else {
		h.nextPage = nil
	}
	return nil
}
