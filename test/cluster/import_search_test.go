//go:build full

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/keyfile"
	"paxos/internal/kv"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
)

// importScenario is a user who repeats an import in a quiet store, until it succeeds. It draws the file and its format,
// the keys that the store already has, the user's rights and a quota. Between two runs, keys are deleted.
type importScenario struct {
	*driver
	rng     *rand.Rand
	entries []keyfile.Entry // sorted by key
	// keepsLeased means that the format keeps the leased keys, or does not mark them.
	keepsLeased bool
	line        []string
}

var importFolders = []string{"app/a/", "app/b/", "app/c/"}

func (s *importScenario) run() {
	asApp := s.initWithImporter()
	s.drawKeys()
	s.line = strings.Fields("import -o json --no-raise " + s.writeFile() + asApp)
	for _, h := range s.cluster.Hosts {
		s.cluster.Net.SetLink(testcluster.UserIP, h.IP, memnet.Link{Delay: 10 * time.Millisecond})
	}
	for round := range 4 {
		for _, folder := range importFolders {
			access := "readwrite"
			if s.rng.IntN(8) < 3-round {
				access = []string{"read", "write"}[s.rng.IntN(2)]
			}
			s.mustCtl("role grant app " + access + " --prefix " + folder)
		}
		mode := [][]string{nil, {"--missing"}, {"--overwrite"}, {"--overwrite"}}[s.rng.IntN(4)]
		if s.rng.IntN(2) == 0 {
			s.interrupt(mode)
		}
		s.runTwice(mode, s.drawQuota())
		s.mustCtl("del --prefix " + s.entries[s.rng.IntN(len(s.entries))].Key[:len("app/a/")+s.rng.IntN(3)])
	}
	if got := s.importFile("--overwrite"); got.Code != exit.OK {
		s.t.Fatalf("with all rights and no quota: %v", got)
	}
}

// drawKeys draws the file's keys. It puts some of them into the store, with that or another value, and other keys too.
func (s *importScenario) drawKeys() {
	value := func() string { return "v " + strings.Repeat("v", s.rng.IntN(600)) }
	var txn client.Txn
	present := s.rng.IntN(4)
	for _, folder := range importFolders {
		for i := range 1 + s.rng.IntN(250) {
			e := keyfile.Entry{Key: fmt.Sprintf("%s%03d", folder, i), Value: value(), Leased: s.rng.IntN(30) == 0}
			s.entries = append(s.entries, e)
			if s.rng.IntN(6) < present {
				puts := []client.Operation{client.ThenPut(e.Key, e.Value), client.ThenPut(e.Key, value()),
					client.ThenPut(e.Key+"/other", value())}
				txn.Then = append(txn.Then, puts[s.rng.IntN(len(puts))])
			}
		}
	}
	_, err := s.Store().Txn(s.t.Context(), txn)
	s.must(err)
}

// writeFile writes the entries in a drawn format, and returns the arguments that name the file.
func (s *importScenario) writeFile() string {
	var text strings.Builder
	var list []map[string]any
	switch format := s.rng.IntN(5); format {
	case 0, 1:
		w := keyfile.NewWriter(&text, []keyfile.Format{keyfile.JSONLines, keyfile.CSV}[format])
		for _, e := range s.entries {
			s.must(w.Write(e))
		}
		s.must(w.Flush())
		return s.tempFile(text.String())
	case 2:
		s.keepsLeased = true
		for _, e := range s.entries {
			list = append(list, map[string]any{"key": e.Key, "flags": s.rng.IntN(2), "value": []byte(e.Value)})
		}
		s.must(json.NewEncoder(&text).Encode(list))
		return s.tempFile(text.String())
	case 3:
		for _, e := range s.entries {
			list = append(list, map[string]any{"key": []byte(e.Key), "value": []byte(e.Value), "mod_revision": 7,
				"lease": map[bool]int{true: 7}[e.Leased]})
		}
		s.must(json.NewEncoder(&text).Encode(map[string]any{"header": map[string]int{"revision": 7}, "kvs": list}))
		return s.tempFile(text.String())
	}
	keys := kv.NewImporter()
	s.keepsLeased = true
	s.must(keys.Grant(etcdLease, kv.MaxTTL, kv.MaxTTL))
	for i, e := range s.entries {
		s.must(keys.Put(kv.KeyValue{Key: e.Key, Value: e.Value, Create: 2, Mod: kv.Revision(2 + i), Version: 1,
			Lease: map[bool]kv.LeaseID{true: etcdLease}[e.Leased]}))
	}
	return s.writeEtcdSnapshot(keys)
}

// interrupt runs an import that is killed, perhaps together with a machine.
func (s *importScenario) interrupt(mode []string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Duration(s.rng.IntN(600))*time.Millisecond)
	defer cancel()
	s.cluster.PaxosctlUntil(ctx, slices.Concat(s.line, mode)...)
	if s.rng.IntN(3) == 0 {
		s.host("m1").Kill()
		s.start("m1")
		s.cluster.AwaitReady()
	}
	s.cluster.Sleep(15 * time.Second) // until the commands of the killed paxosctl are settled
}

// drawQuota sets a quota near the size of the file, and returns it.
func (s *importScenario) drawQuota() (bytes int) {
	for _, e := range s.entries {
		bytes += len(e.Key) + len(e.Value) + kv.KeyOverhead
	}
	bytes = kv.MinQuotaBytes + bytes*(80+s.rng.IntN(90))/100
	s.mustCtl(fmt.Sprint("quota set app/ ", bytes))
	return bytes
}

// runTwice runs a dry run, and then the import. It removes the quota.
func (s *importScenario) runTwice(mode []string, quota int) {
	before := s.revision()
	dry := s.cluster.Paxosctl(slices.Concat(s.line, mode, []string{"--dry-run"})...)
	if s.revision() != before {
		s.t.Fatalf("the dry run has written: %v", dry)
	}
	got := s.importFile(mode...)
	isRefusedLate := dry.Code == exit.OK && strings.Contains(dry.Out, "not_compared") && got.Code != exit.Unknown
	if got.Code != dry.Code && !isRefusedLate || dry.Code != exit.OK && s.revision() != before {
		s.t.Fatalf("the dry run says %v\nand the import %v", dry, got)
	}
	s.mustCtl("quota remove app/")
	if dry.Code == exit.Unavailable { // the keys must really exceed the quota
		got = s.importFile(mode...)
		if usage, err := s.Store().Usage(s.t.Context(), "app/", 1); err != nil || int(usage.Total.Bytes) <= quota {
			s.t.Fatalf("%d bytes fit into a quota of %d: %v, %v\nbut the plan says %v", usage.Total.Bytes, quota, err,
				got, dry)
		}
	}
}

// importFile runs the import. If that succeeds, it checks that the store has every key that was not left out.
func (s *importScenario) importFile(mode ...string) testcluster.Result {
	got := s.cluster.Paxosctl(slices.Concat(s.line, mode)...)
	if got.Code != exit.OK {
		return got
	}
	stored, leftOut := map[string]string{}, 0
	for k, err := range s.Store().GetPrefix(s.t.Context(), "app/") {
		s.must(err)
		stored[k.Key] = k.Text()
	}
	for _, e := range s.entries {
		if value, has := stored[e.Key]; e.Leased && !s.keepsLeased {
			leftOut++
		} else if !has || value != e.Value && !slices.Contains(mode, "--missing") {
			s.t.Fatalf("%s is %.20q after %v", e.Key, value, got)
		}
	}
	if !strings.Contains(got.Out, fmt.Sprintf(`"left_out": %d,`, leftOut)) {
		s.t.Fatalf("%d keys are left out: %v", leftOut, got)
	}
	return got
}
