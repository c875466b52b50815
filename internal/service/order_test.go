package service_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// This file checks that an acceptor persists before it sends (docs/design/protocol.md, Disks). The input is a record of
// a process's disk and socket operations. It comes from strace on a real process, or from wrappers around the file
// system and the network.

// ioEvent is one write, sync or answer. began and ended are positions in the total order of all beginnings and ends. If
// the operation did not succeed, ended is never. A mark is a unique string that identifies a ballot or a vote, both in
// an answer and in the bytes of the journal.
type ioEvent struct {
	kind         eventKind
	file         string
	began, ended int
	data         []byte   // the bytes of a write
	marks        []string // the marks of the ballots and votes that an answer reports
}

type eventKind string

const (
	writeEvent  eventKind = "write"
	syncEvent   eventKind = "sync"
	answerEvent eventKind = "answer"

	never = 1 << 60
)

// checkOrder checks that every mark in an answer was durable before the answer began. The mark must have been written
// to the journal, and a sync of that file must have begun after the write and ended before the answer. checkOrder
// returns the number of marks that it has checked.
func checkOrder(events []ioEvent) (checked int, err error) {
	for _, a := range events {
		if a.kind != answerEvent {
			continue
		}
		for _, mark := range a.marks {
			checked++
			if !isDurable(events, mark, a.began) {
				return checked, fmt.Errorf("an answer (at %d) reports %s, which was not durable", a.began, mark)
			}
		}
	}
	return checked, nil
}

// isDurable reports whether mark was written and then synced before the given position.
func isDurable(events []ioEvent, mark string, before int) bool {
	for _, w := range events {
		if w.kind != writeEvent || w.ended >= before || !bytes.Contains(w.data, []byte(mark)) {
			continue
		}
		if slices.ContainsFunc(events, func(s ioEvent) bool {
			return s.kind == syncEvent && s.file == w.file && s.began > w.ended && s.ended < before
		}) {
			return true
		}
	}
	return false
}

// stripSectorTags returns the content of a batch without the tags of its sectors.
func stripSectorTags(batch []byte) (b []byte) {
	for sector := range slices.Chunk(batch, wal.SectorBytes) {
		b = append(b, sector[min(8, len(sector)):]...)
	}
	return b
}

// marksOf returns the marks of the ballots and votes that an answer reports. A ballot's mark is its proposer's id,
// which is different in every request of these tests.
func marksOf(m paxos.Message) []string {
	switch m := m.(type) {
	case paxos.Promise:
		return []string{string(m.Ballot.Proposer)}
	case paxos.Accepted:
		return []string{string(m.Ballot.Proposer), voteMark(m.Slots[0])}
	case paxos.Nack:
		if !m.Promise.IsZero() {
			return []string{string(m.Promise.Proposer)}
		}
	case paxos.Learn:
		var marks []string
		for _, v := range m.Votes {
			marks = append(marks, string(v.Ballot.Proposer))
		}
		return marks
	}
	return nil
}

// marksOfHTTP is like marksOf, for a raw HTTP response.
func marksOfHTTP(text []byte) []string {
	_, body, ok := bytes.Cut(text, []byte("\r\n\r\n"))
	if !ok || !bytes.HasPrefix(text, []byte("HTTP/1.1 ")) {
		return nil
	}
	var head struct{ Message string }
	if json.Unmarshal(body, &head) != nil {
		return nil
	}
	for _, kind := range []paxos.Kind{paxos.KindPromise, paxos.KindAccepted, paxos.KindNack} {
		if head.Message == kind.String() {
			if e, err := paxos.DecodeJSON(kind, body); err == nil {
				return marksOf(e.Message)
			}
		}
	}
	return nil
}

// markedRequest returns the i-th Prepare or Accept. Its ballot is higher than all earlier ballots, and has a unique
// proposer id.
func markedRequest(i int) (path, body string) {
	ballot := fmt.Sprintf(`"ballot":{"number":"%d","proposer":"mark-%05d","start":"0000000000000001"}`, i, i)
	if i%3 == 0 {
		return "/prepare", "{" + ballot + `,"first":"1000000"}`
	}
	return "/accept", fmt.Sprintf(`{%s,"proposals":[{"slot":"%d","value":{"commands":[{"session":"%016x","sequence":"1","key":%q,"body":"%s"}]}}]}`,
		ballot, i, i, voteMark(paxos.Slot(i)), "AQEA"+strings.Repeat("AAAA", i%200)) // values of zeros
}

// voteMark returns a string that is part of the value proposed for a slot. The ballot's mark cannot prove that a vote
// was written, because the promise has already put it on disk.
func voteMark(slot paxos.Slot) string { return fmt.Sprintf("vote-%05d", slot) }

// postMarkedRequest posts the i-th request. An Accept over HTTP needs a promise, so it prepares the ballot first.
func postMarkedRequest(address string, i int) (code int, answer []byte, err error) {
	path, body := markedRequest(i)
	if ballot, _, accept := strings.Cut(body, `,"proposals"`); accept {
		if code, answer, err = post(address, "/prepare", ballot+`,"first":"1000000"}`); code != http.StatusOK {
			return code, answer, err
		}
	}
	return post(address, path, body)
}

func TestCheckOrderDetectsWrongOrders(t *testing.T) {
	good := []ioEvent{
		{kind: writeEvent, file: "1.wal", began: 1, ended: 2, data: []byte("xx mark-00001 xx")},
		{kind: syncEvent, file: "1.wal", began: 3, ended: 5},
		{kind: answerEvent, began: 6, ended: 7, marks: []string{"mark-00001"}},
	}
	if n, err := checkOrder(good); n != 1 || err != nil {
		t.Fatalf("a good order: %d, %v", n, err)
	}
	for name, corrupt := range map[string]func(d []ioEvent){
		"no sync":                            func(d []ioEvent) { d[1].kind = "read" },
		"a sync that never ended":            func(d []ioEvent) { d[1].ended = never },
		"a sync that ended after the answer": func(d []ioEvent) { d[1].ended = 8 },
		"a sync that began before the write": func(d []ioEvent) { d[1].began = 0 },
		"a sync that began during the write": func(d []ioEvent) { d[0].ended = 4 },
		"a sync of another file":             func(d []ioEvent) { d[1].file = "2.wal" },
		"a write of something else":          func(d []ioEvent) { d[0].data = []byte("mark-00002") },
		"an answer with an unwritten mark":   func(d []ioEvent) { d[2].marks = append(d[2].marks, "mark-00002") },
		"an answer before everything":        func(d []ioEvent) { d[2].began = 0 },
	} {
		bad := slices.Clone(good)
		corrupt(bad)
		if _, err := checkOrder(bad); err == nil {
			t.Errorf("%s goes unnoticed", name)
		}
	}
}
