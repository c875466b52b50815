package transcripts

import (
	"fmt"
	"strconv"
	"strings"

	"paxos/paxos"
)

// recordText describes a record that an acceptor writes to its disk.
func (s *Runner) recordText(rec paxos.Record) string {
	switch r := rec.(type) {
	case paxos.PromisedRecord:
		return fmt.Sprintf("promised %v", r.Ballot)
	case paxos.AcceptedRecord:
		return fmt.Sprintf("accepted %v: %s", r.Ballot, proposalsText(r.Proposals))
	case paxos.FloorRecord:
		if r.Position == 1 {
			return fmt.Sprintf("its log begins at slot %d", r.Floor)
		}
		return fmt.Sprintf("truncated below slot %d", r.Floor)
	case paxos.HistoryRecord:
		return historyText(&r.History)
	case paxos.IdentityRecord:
		id := r.Identity
		text := fmt.Sprintf("%v of %s, with %s", id.Standing, s.names.cluster(id.Cluster), s.names.store(id.Store))
		if id.Configuration != nil {
			return text + "; " + configurationText(id.Configuration)
		}
		if id.Standing == paxos.Forming && len(id.Stores) > 0 {
			return text + "; its log begins above a state"
		}
		if len(id.Stores) > 0 {
			text += fmt.Sprintf("; its disks are %s", s.storesText(id.Stores))
		}
		return text
	}
	return fmt.Sprintf("a record of kind %d", rec.RecordKind())
}

// historyText describes a history: the list of eras by which nodes notice that a log has diverged. An era is a run of
// slots whose values one ballot's leader created.
func historyText(h *paxos.History) string {
	if !h.HasEras() {
		return "no history"
	}
	return fmt.Sprintf("the history whose last era begins at slot %d", h.Last().First)
}

// printEvent prints what a role did without sending a message. Its other events already show in its messages and
// records.
func (s *Runner) printEvent(a *node, e paxos.Event) {
	id := string(a.id)
	switch e.Kind {
	case paxos.EventCampaign:
		s.printLine(id+" stands", fmt.Sprintf("for election, with ballot %v", e.Ballot))
	case paxos.EventElected:
		a.wasElected = true
		text := fmt.Sprintf("under ballot %v, for every slot from %d on", e.Ballot, e.Slot)
		if e.Count > 0 {
			text += fmt.Sprintf("; %d of them to propose again", e.Count)
		}
		s.printLine(id+" is elected", text)
	case paxos.EventSteppedDown:
		if a.wasElected {
			s.printLine(id+" steps down", fmt.Sprintf("from ballot %v: %v", e.Ballot, e.Reason))
		} else {
			s.printLine(id+" gives up", fmt.Sprintf("ballot %v: %v", e.Ballot, e.Reason))
		}
		a.wasElected = false
	case paxos.EventChosen:
		verb := " counts"
		if a.kind == paxos.LearnerRole {
			verb = " learns"
		}
		s.printLine(id+verb, fmt.Sprintf("that slot %d is chosen, under ballot %v", e.Slot, e.Ballot))
	case paxos.EventApplied:
		what := "no-op"
		if log := a.log(); int(e.Slot) <= len(log) {
			what = ValueText(log[e.Slot-1].Value)
		}
		s.printLine(id+" applies", fmt.Sprintf("slot %d: %s", e.Slot, what))
	case paxos.EventStanding:
		if e.Reason == paxos.NotMember {
			s.printLine(id+" is no voter", strings.TrimPrefix(s.reasonText(a.whyNotVoting()), "; "))
		}
	case paxos.EventRejected:
		s.printLine(id+" counts nothing", fmt.Sprintf("of %s: %v", e.Peer, e.Reason))
	}
}

func proposalsText(list []paxos.Proposal) string {
	parts := make([]string, len(list))
	for i, p := range list {
		parts[i] = fmt.Sprintf("slot %d %s", p.Slot, ValueText(p.Value))
	}
	return strings.Join(parts, "; ")
}

func votesText(votes []paxos.Vote) string {
	parts := make([]string, len(votes))
	for i, v := range votes {
		what := "a value with digest " + v.Digest.String()
		if v.Value != nil {
			what = ValueText(*v.Value)
		}
		parts[i] = fmt.Sprintf("slot %d under %v: %s", v.Slot, v.Ballot, what)
	}
	return strings.Join(parts, "; ")
}

func slotsText(slots []paxos.Slot) string {
	parts := make([]string, len(slots))
	for i, slot := range slots {
		parts[i] = strconv.FormatUint(uint64(slot), 10)
	}
	if len(slots) == 1 {
		return "slot " + parts[0]
	}
	return "slots " + strings.Join(parts, ", ")
}

// joinTexts joins the texts that are not empty.
func joinTexts(a, b string) string {
	if a == "" {
		return b
	}
	return a + "; " + b
}
