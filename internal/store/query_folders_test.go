package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

func putNames(t *testing.T, s *store.Store, names []string) {
	var puts []kv.Op
	for _, name := range names {
		puts = append(puts, kv.Op{Put: &kv.Put{Key: kv.FlatKey(name)}})
	}
	for some := range slices.Chunk(puts, 100) {
		_, err := s.Do(t.Context(), store.Call{}, kv.Flat{Txn: kv.Txn{Then: some}})
		testutil.Must(t, err)
	}
}

func askFolders(t *testing.T, reader *store.Reader, prefix, separator string) []kv.KeyValue {
	q := store.RangeQuery(&kv.Range{Span: kv.FlatSpan(kv.Prefix(prefix)), KeysOnly: true})
	q.Separator = separator
	a, err := reader.Query(t.Context(), store.Read{}, q)
	testutil.Must(t, err)
	return a.Responses[0].KVs
}

// The names are built from parts that lie at the borders of spans, and of the store's hidden keys.
func TestFoldersAreThoseOfAllKeys(t *testing.T) {
	parts := []string{"/", "--", "a", "locks", "values", "0", "\x00", "\xff"}
	s, reader := storetest.New(t)
	var names []string
	for n := range 8 * 8 * 8 {
		names = append(names, parts[n%8]+parts[n/8%8]+parts[n/64])
	}
	putNames(t, s, names)
	_, err := s.Do(t.Context(), store.Call{}, kv.Acquire{Name: "hidden", TTL: 3600_000})
	testutil.Must(t, err)
	rapid.Check(t, func(r *rapid.T) {
		part := rapid.SampledFrom(parts)
		prefix, separator := strings.Join(rapid.SliceOfN(part, 0, 2).Draw(r, "prefix"), ""), part.Draw(r, "separator")
		folders := func(keys []kv.KeyValue) (list []string) {
			for _, k := range keys {
				folder, _ := store.FolderOf(kv.FlatName(k.Key), prefix, separator)
				list = append(list, folder)
			}
			return slices.Compact(list)
		}
		got, want := folders(askFolders(t, reader, prefix, separator)), folders(askFolders(t, reader, prefix, ""))
		if !slices.Equal(got, want) {
			r.Fatalf("got the folders %q, want %q", got, want)
		}
	})
}

func TestFoldersCostDoesNotGrowWithTheirKeys(t *testing.T) {
	s, reader := storetest.New(t)
	var names []string
	for n := range 1000 {
		names = append(names, fmt.Sprintf("pods/%d/%d", n%10, n))
	}
	putNames(t, s, names)
	if keys := askFolders(t, reader, "pods/", "/"); len(keys) != 20 {
		t.Errorf("read %d keys for 10 folders, want 20", len(keys))
	}
}
