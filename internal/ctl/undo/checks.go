package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// The checks find what would stop the writer, before anything is written. They do not repeat the cluster's rules on
// sizes and rights, but send commands that must pass those rules and that never change a key.

// checkOrigin refuses a source that is not from the past of this cluster, which is at the revision now.
func (u *undoRun) checkOrigin(ctx context.Context, now kv.Revision) error {
	name, origin := human.Cell(u.source.Name), u.source.Cluster
	isAccepted := func() bool { return origin.IsZero() || origin == u.FromCluster || u.isRelated() }
	ctx, cancel := u.WithTimeout(ctx)
	defer cancel()
	for !isAccepted() && !u.hasAncestors && sleep.For(ctx, retryPause) {
		u.identify(ctx) // a client service learns the ancestors shortly after its start
	}
	switch {
	case u.source.IsEtcd && u.source.State.Revision() > now:
		return exit.Errorf(exit.Usage, "nothing was changed; paxosctl import takes the same file, raises the "+
			"revision and keeps the leases", "%s is from an etcd at revision %d, and not from the past of this "+
			"cluster, which is at %d", name, u.source.State.Revision(), now)
	case isAccepted():
		return nil
	case !u.hasAncestors:
		return exit.Errorf(exit.Unavailable, "nothing was changed; repeat the command, or add --from-cluster "+
			origin.String(), "no client service has named the cluster's ancestors, so %s may be unrelated", name)
	}
	return exit.Errorf(exit.Usage, "nothing was changed; to write its keys here all the same, add --from-cluster "+
		origin.String(), "%s is from cluster %s, which is not this cluster, %s, or one of its ancestors",
		name, origin, u.clusterID)
}

// check returns an error if the writes cannot all succeed. unchecked says what it could not find out.
func (p *plan) check(ctx context.Context) (unchecked []string, err error) {
	if p.raisesRevision() {
		_, err = read(ctx, p.Env, p.cluster.Users) // only root may list users
	}
	if isDenied(err) {
		return nil, exit.Errorf(exit.Denied,
			"nothing was written; import the file as root; if no program remembers etcd's revisions, add --no-raise",
			"only root may raise the revision above etcd's, which is %d", p.source.File.EtcdRevision)
	} else if err != nil || len(p.writes) == 0 {
		return nil, err
	}
	if err := p.checkSizes(ctx); err != nil {
		return nil, err
	}
	if err := p.checkRights(ctx); err != nil {
		return nil, err
	}
	list, err := read(ctx, p.Env, p.cluster.Quotas)
	if err != nil {
		return nil, err
	}
	if p.count(notCompared) > 0 {
		unchecked = append(unchecked, "what the keys that are not compared replace, and whether they all have room")
	}
	doubt, err := checkRoom(list.Room, p.writes)
	if doubt != "" {
		unchecked = append(unchecked, doubt)
	}
	return unchecked, cmp.Or(checkQuotas(list.Quotas, p.writes), err)
}

// checkSizes sends the longest key, the largest write and one with a time to live, each on a condition that never
// holds. The cluster checks sizes before rights, so this needs none.
func (p *plan) checkSizes(ctx context.Context) error {
	keyBytes := func(it *item) int {
		if it.annotation != nil {
			return len(kv.Lasting.Key(it.key))
		}
		return len(it.key)
	}
	probes := []*item{
		slices.MaxFunc(p.writes, func(a, b *item) int { return keyBytes(a) - keyBytes(b) }),
		slices.MaxFunc(p.writes, func(a, b *item) int { return int(a.size - b.size) }),
	}
	expires := func(it *item) bool { return it.lease != 0 && !p.leases[it.lease].expires.IsZero() }
	if i := slices.IndexFunc(p.writes, expires); i >= 0 {
		probes = append(probes, p.writes[i])
	}
	for _, it := range slices.Compact(probes) {
		command := p.newWrite(it).command
		command.Restore.Mod = new(paxos.Number(math.MaxUint64))
		results, err := cli.WithinTimeout(ctx, p.Env, func(ctx context.Context) ([]client.RestoreResult, error) {
			return p.cluster.PutBack(ctx, []client.RestoreCommand{command})
		})
		if err == nil && cli.IsFull(results[0].Err) {
			err = results[0].Err
		}
		if err != nil {
			return refusal(it.key, err)
		}
	}
	return nil
}

// checkRights asks for the right to write the keys, and to use their leases. The cluster checks the rights for both
// branches of a transaction, and a transaction without conditions never takes Else.
func (p *plan) checkRights(ctx context.Context) error {
	err := inHalves(p.writes, isRefusedWhole, func(part []*item) error {
		var probe client.Txn
		for _, span := range spansOver(part[0].key, part[len(part)-1].key) {
			probe.Else = append(probe.Else, client.ThenDelete(span))
		}
		_, err := p.txn(ctx, probe)
		return refusal(part[0].key, err)
	})
	var puts []client.Operation
	asked := map[kv.LeaseID]bool{0: true}
	for _, it := range p.writes {
		if l := p.leases[it.lease]; l != nil && !asked[l.id] {
			asked[l.id], puts = true, append(puts, putOperation(it.key, client.RestoredValue{Lease: l.id}))
		}
	}
	for chunk := range slices.Chunk(puts, txnKeys) {
		if err == nil {
			err = inHalves(chunk, isRefusedWhole, func(part []client.Operation) error {
				_, err := p.txn(ctx, client.Txn{Else: part})
				return refusal(part[0].Put.Key, err)
			})
		}
	}
	return err
}

// refusal explains why the cluster would refuse to write a key. It returns any other error as it is.
func refusal(key string, err error) error {
	var hint string
	switch {
	case isDenied(err):
		hint = rightsHint
	case isTooLarge(err):
		hint = "select other keys, or start the nodes with a higher --max-key-bytes or --max-value-bytes"
	case errors.Is(err, client.ErrBadRequest):
		hint = "select other keys, or upgrade the nodes"
	default:
		return err
	}
	return (&exit.Error{Code: cli.ExitCode(err), Hint: "nothing was written; " + hint,
		Err: fmt.Errorf("key %.100s: %s", displayKey(key), cli.Sentence(err))}).Because(err)
}

const (
	rightsHint = "paxosctl role get ROLE lists a role's rights"
	roomHint   = "nothing was written; " + cli.NeedsRoom + "repeat the command"
)

// checkQuotas returns an error if the writes exceed a quota. The writer sends the values that shrink first.
func checkQuotas(quotas []api.QuotaUsage, writes []*item) error {
	for _, q := range quotas {
		used, added := kv.Usage{Keys: int(q.Used.Keys), Bytes: int(q.Used.Bytes)}, kv.Usage{}
		var assumption string
		first := sort.Search(len(writes), func(i int) bool { return writes[i].key >= q.Prefix })
		for _, it := range writes[first:] {
			if !strings.HasPrefix(it.key, q.Prefix) {
				break
			}
			if it.state == notCompared {
				used, assumption = kv.Usage{}, "even if the file replaced all keys that are there, "
			}
			if it.liveMod == 0 {
				added.Keys++
			}
			used.Bytes += min(int(it.growth), 0)
			added.Bytes += max(int(it.growth), 0)
		}
		quota := kv.Quota{Prefix: q.Prefix, Label: q.Label, Bytes: int(q.Bytes), Keys: int(q.Keys)}
		if fail := quota.CheckGrowth(used, added); fail != nil {
			return exit.Errorf(exit.Unavailable, roomHint, "%s%s", assumption, fail.Detail)
		}
	}
	return nil
}

// checkRoom returns an error if the writes exceed the store's room. doubt is not empty if they may exceed it.
func checkRoom(room *api.Room, writes []*item) (doubt string, _ error) {
	if room == nil {
		return "the store's room, and a quota whose keys you may not all read: older nodes do not report these", nil
	}
	var need kv.Footprint
	for _, it := range writes {
		if it.state != notCompared {
			need.Add(1, len(it.key), int(it.size))
		}
		if it.liveMod != 0 {
			need.Add(-1, len(it.key), int(it.liveSize))
		}
	}
	lack := func(place string, needed int, free paxos.Number) error {
		if needed <= int(free) && free > 0 {
			return nil
		}
		return exit.Errorf(exit.Unavailable, roomHint, "the store lacks room: the keys need %s more of the learners' "+
			"%s, and %s are free", human.Bytes(paxos.Number(max(needed, 0))), place, human.Bytes(free))
	}
	inMemory := lack("memory", need.InMemory, room.Memory)
	onDisk := cmp.Or(lack("memory", need.Names, room.Memory), lack("disks", need.OnDisk, room.Disk))
	switch {
	case room.Values == storeconfig.ValuesOnDisk:
		return "", onDisk
	case room.Values == storeconfig.ValuesAuto && inMemory != nil && onDisk == nil:
		return "whether the store has room: the keys fit only if the learners move their values to disk in time", nil
	}
	return "", inMemory
}
