package custom

import (
	"bytes"
	"hash/crc32"
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A Claim{term, holder, duration, task} asks to lead a task of the user's program for a time, under a term number. A
// command that carries a term takes effect only while that term is the latest.
func TestClaimFencesEarlierTerms(t *testing.T) {
	h := newReferenceLog(t, paxos.LeadVersion)
	inTerm := func(term uint64) []byte { return Options{Term: term}.Wrap(Bundle(nil)) }
	for _, step := range []struct {
		what  string
		after paxos.LogTime
		body  []byte
		want  Status
	}{
		{"a command before its term", 0, inTerm(1), NotLeading},
		{"a claim that skips a term", 0, Claim{2, 7, 100, ""}.Encode(), NotLeading},
		{"the first claim", 0, Claim{1, 7, 100, ""}.Encode(), Applied},
		{"a rival for the same term", 0, Claim{1, 8, 100, ""}.Encode(), NotLeading},
		{"a renewal", 50, Claim{1, 7, 100, ""}.Encode(), Applied},
		{"an early successor", 99, Claim{2, 8, 100, ""}.Encode(), NotLeading},
		{"a command before the successor", 1, inTerm(1), Applied},
		{"the successor", 0, Claim{2, 8, 100, ""}.Encode(), Applied},
		{"a command after the successor", 0, inTerm(1), NotLeading},
		{"a late renewal", 0, Claim{1, 7, 100, ""}.Encode(), NotLeading},
		{"a resignation", 0, Claim{2, 8, 0, ""}.Encode(), Applied},
		{"a renewal after the resignation", 0, Claim{2, 8, 100, ""}.Encode(), NotLeading},
		{"a claim after the resignation", 0, Claim{3, 7, 100, ""}.Encode(), Applied},
	} {
		if got := h.appendSlot(step.after, h.newCommand("", step.body)); got[0] != step.want {
			t.Errorf("%s has the status %d, want %d", step.what, got[0], step.want)
		}
	}
	if h.chain.Index != 1 {
		t.Errorf("%d commands were applied, want 1", h.chain.Index)
	}
	old := newReferenceLog(t, paxos.LeadVersion-1)
	if old.appendSlot(0, old.newCommand("", Claim{1, 7, 100, ""}.Encode()))[0] != NotLeading {
		t.Error("a Claim succeeded at a version whose snapshots cannot store terms")
	}
}

func TestClaimsOfTasksAreIndependent(t *testing.T) {
	h := newReferenceLog(t, paxos.TasksVersion)
	inTerm := func(term uint64) []byte { return Options{Term: term}.Wrap(Bundle(nil)) }
	for _, step := range []struct {
		what  string
		after paxos.LogTime
		body  []byte
		want  Status
	}{
		{"the first task", 0, Claim{1, 7, 100, "a"}.Encode(), Applied},
		{"a second task in the same term", 0, Claim{1, 8, 100, "b"}.Encode(), NotLeading},
		{"the second task", 0, Claim{2, 8, 500, "b"}.Encode(), Applied},
		{"a command of the first", 0, inTerm(1), Applied},
		{"a renewal under the other's name", 0, Claim{1, 7, 100, "b"}.Encode(), NotLeading},
		{"a successor for the first", 100, Claim{3, 9, 100, "a"}.Encode(), Applied},
		{"a command of the replaced leader", 0, inTerm(1), NotLeading},
		{"a command of the second", 0, inTerm(2), Applied},
		{"a third task, which forgets the ended first", 100, Claim{4, 7, 100, "c"}.Encode(), Applied},
		{"a renewal of the forgotten task", 0, Claim{3, 9, 100, "a"}.Encode(), NotLeading},
	} {
		if got := h.appendSlot(step.after, h.newCommand("", step.body)); got[0] != step.want {
			t.Errorf("%s has the status %d, want %d", step.what, got[0], step.want)
		}
	}
	saved, err := saveAndLoad(h.machine.Freeze())
	if err != nil || len(saved.tenures) != 2 || !slices.Equal(saved.tenures, h.machine.state.tenures) {
		t.Errorf("the snapshot has %+v, %v", saved.tenures, err)
	}
	old := newReferenceLog(t, paxos.TasksVersion-1)
	if old.appendSlot(0, old.newCommand("", Claim{1, 7, 100, "a"}.Encode()))[0] != NotLeading {
		t.Error("a Claim of a task succeeded at a version whose snapshots cannot store tasks")
	}
}

func TestBundleDefersCommandsAfterALargeResult(t *testing.T) {
	h := newReferenceLog(t, paxos.LeadVersion)
	got := h.appendSlot(0, h.newCommand("", Bundle(nil, []byte(largeCommand), nil)))
	if !slices.Equal(got, []Status{Applied, Applied, Deferred}) || h.chain.Index != 2 {
		t.Errorf("the statuses are %v, and %d commands were applied", got, h.chain.Index)
	}
}

// FuzzDecoders reads its input as a command, a result, a receipt and a state.
func FuzzDecoders(f *testing.F) {
	h := newReferenceLog(f, paxos.Reads) // the newest cluster version
	h.appendSlot(1, h.newCommand("", Claim{1, 7, 100, "task"}.Encode()), h.newCommand("", checkpointBody),
		h.newCommand("key", Options{1, 1000}.Wrap(Bundle([]byte("a")))))
	for _, c := range h.sent {
		f.Add(c.Body)
	}
	for _, s := range []paxos.State{h.machine.Freeze(), h.machine.FreezePartial()} {
		data, err := encode(s)
		testutil.Must(f, err)
		f.Add(data)
	}
	disk := newDiskChain()
	h.fullStates(disk)
	receipt := disk.committed().Receipts[1]
	f.Add(receipt[:len(receipt)-crc32.Size])
	f.Fuzz(func(t *testing.T, data []byte) {
		rules := Rules(1 << 20)
		if rules.Count(data); rules.Check(paxos.Command{Body: data}) == nil {
			h := newReferenceLog(t, paxos.LeadVersion)
			h.appendSlot(0, h.newCommand("", data)) // a command that passes the check must not stop a learner
		}
		_ = EachResult(data, func(Status, []byte) {})
		disk := newDiskChain()
		disk.versions[0].Receipts = map[uint64][]byte{0: sealReceipt(bytes.Clone(data))}
		_, _, _ = readReceipts(disk)
		if s, err := skim(data); err == nil {
			if again, err := encode(s); err != nil || !bytes.Equal(again, data) {
				t.Errorf("the state is written as %q, %v", again, err)
			}
		}
	})
}
