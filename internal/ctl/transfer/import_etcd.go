package transfer

import (
	"context"
	"os"
	"slices"
	"strings"

	"paxos/internal/ctl/backup"
	"paxos/internal/ctl/keyfile"
	"paxos/internal/kv"
)

// addSnapshot adds the keys of etcd's snapshot, under the names that etcd's API uses, and their leases. It loads one
// value at a time.
func (s *sourceBuilder) addSnapshot(ctx context.Context, name string, file *os.File) error {
	snapshot, release, err := backup.LoadEtcd(ctx, &s.Printer, name, file)
	if err != nil {
		return err
	}
	defer release()
	s.file.EtcdRevision = snapshot.Revision()
	for _, id := range snapshot.Leases() {
		lease, _ := snapshot.Lease(id)
		if err := s.keys.Grant(id, lease.TTL, lease.TTL); err != nil {
			return err
		}
	}
	all, _ := snapshot.Range(kv.Range{Span: kv.Prefix(""), KeysOnly: true}) // only old revisions can fail
	for _, k := range all.KVs {
		if !kv.Prefix("").Shows(k.Key) {
			continue
		}
		name := kv.FlatName(k.Key)
		if strings.HasPrefix(name, s.prefix) {
			k, _ = snapshot.Get(k.Key)
		}
		if err := s.add(keyfile.Entry{Key: name, Value: k.Value, IsName: true}, k.Lease); err != nil {
			return err
		}
	}
	return nil
}

// prefixSet holds the first path segments of the names that are imported from etcd, such as /registry/. Programs that
// watched that etcd remember its revisions, so the import must raise the revision for those ranges.
type prefixSet []string

// maxPrefixBytes keeps the prefixes of one import well below the store's limit on their size.
const maxPrefixBytes = 32

// with returns the set with the first path segment of a name. The whole segment counts, because a program may also
// watch deleted keys in it. If there are too many prefixes, with shortens them.
func (set prefixSet) with(name string) prefixSet {
	if slices.ContainsFunc(set, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
		return set
	}
	if slash := strings.IndexByte(name[min(1, len(name)):], '/'); slash >= 0 {
		name = name[:slash+2]
	}
	set = append(set, name[:min(len(name), maxPrefixBytes)])
	for length := maxPrefixBytes - 1; len(set) > kv.MaxSkipSpans; length-- {
		for i, prefix := range set {
			set[i] = prefix[:min(len(prefix), length)]
		}
		slices.Sort(set)
		set = slices.Compact(set)
	}
	return set
}
