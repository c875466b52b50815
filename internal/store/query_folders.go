package store

import (
	"strings"

	"paxos/internal/kv"
)

// firstScanKeys is how many keys readFolders reads after it has skipped a folder. Two show whether the next folder has
// more than one key.
const firstScanKeys = 2

// FolderOf returns a name up to the first separator after prefix, including that separator. It reports false, and
// returns the whole name, if there is no such separator.
func FolderOf(name, prefix, separator string) (folder string, found bool) {
	at := strings.Index(name[min(len(prefix), len(name)):], separator)
	if at < 0 || separator == "" {
		return name, false
	}
	return name[:len(prefix)+at+len(separator)], true
}

// readFolders reads the keys of a prefix, but skips most keys of each folder, so that its cost follows the number of
// folders. The result has at least one key of every folder, and every key that is in no folder. The caller
// groups them.
func readFolders(view kv.UserView, r kv.Range, separator string, bytes int) (keys []kv.KeyValue, _ *kv.Failure) {
	prefix := kv.FlatName(r.Key) // one zero byte for the empty prefix, which only makes some folders smaller
	folderOf := func(k *kv.KeyValue) (string, bool) {
		return FolderOf(kv.FlatName(k.Key), prefix, separator)
	}
	for r.Limit, r.NoCount = firstScanKeys, true; ; {
		result := view.Read(RangeQuery(&r).Txn, max(bytes, 1))
		if result.Failure != nil {
			return nil, result.Failure
		}
		found := result.Responses[0].KVs
		if keys, bytes = append(keys, found...), bytes-int(KeysBytes(found)); len(found) < r.Limit {
			return keys, nil
		}
		last := &found[len(found)-1]
		folder, _ := folderOf(last)
		if previous, isFolder := folderOf(&found[len(found)-2]); !isFolder || previous != folder {
			r.Key, r.Limit = KeyAfter(last.Key), 2*r.Limit // skipping small folders would cost more than reading them
			continue
		}
		end := kv.Prefix(folder).End
		if r.Key, r.Limit = kv.FlatKey(end), firstScanKeys; end == noEnd || r.End != noEnd && r.Key >= r.End {
			return keys, nil
		}
	}
}

// noEnd is the End of a span that has no upper bound.
const noEnd = "\x00"
