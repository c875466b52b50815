package transcripts

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"paxos/internal/base/human"
	"paxos/internal/kv"
	"paxos/paxos"
)

// This file turns messages into the lines of a transcript. Each line begins with the name of the message's type.

// shortNames assigns short names to random ids, in order of first appearance: cluster-A, disk-1.
type shortNames struct {
	clusters []paxos.ClusterID
	stores   []paxos.StoreID
}

func (n *shortNames) cluster(c paxos.ClusterID) string {
	if c.IsZero() {
		return "no cluster"
	}
	return "cluster-" + string(rune('A'+indexOrAppend(&n.clusters, c)))
}

func (n *shortNames) store(s paxos.StoreID) string {
	if s == 0 {
		return "no disk"
	}
	return "disk-" + strconv.Itoa(indexOrAppend(&n.stores, s)+1)
}

func indexOrAppend[T comparable](list *[]T, item T) int {
	for i, known := range *list {
		if known == item {
			return i
		}
	}
	*list = append(*list, item)
	return len(*list) - 1
}

func (s *Runner) printMessage(arrow string, e paxos.Envelope, remark string) {
	if s.isHidden(e.Message) {
		return
	}
	text := s.messageText(e.Message)
	if remark != "" {
		text += "  " + remark
	}
	s.printLine(fmt.Sprintf("%s %s %s", e.From, arrow, e.To), text)
}

// messageGroups are the routine messages that a transcript may leave out, because they would bury the interesting ones.
// Each group lists kinds of messages.
var messageGroups = map[string][]string{
	"heartbeats": {"heartbeat", "heard"},
	"surveys":    {"survey", "surveyed"},
	"reports":    {paxos.KindKept.String(), paxos.KindStateIs.String()},
	"histories":  {paxos.KindHighest.String(), paxos.KindHighestIs.String()},
	"init":       {"init", "initialised", "form", "formed", "enroll", "begin"},
}

// These groups depend on a message's content, and not only on its kind.
const (
	idleCatchUps = "idle-catch-ups" // catch-up requests, and empty replies
	watermarks   = "watermarks"     // notify without an outcome
)

func (s *Runner) isHidden(m paxos.Message) bool {
	switch m := m.(type) {
	case paxos.SnapshotSaved:
		return true // saveSnapshot has printed it
	case paxos.CatchUp:
		return s.hiddenKinds[idleCatchUps]
	case paxos.Chosen:
		return s.hiddenKinds[idleCatchUps] && len(m.Entries) == 0
	case paxos.Voted:
		return s.hiddenKinds[idleCatchUps] && len(m.Votes) == 0
	case paxos.Notify:
		return s.hiddenKinds[watermarks] && len(m.Outcomes) == 0
	}
	return s.hiddenKinds[m.Kind().String()]
}

func (s *Runner) messageText(m paxos.Message) string {
	for _, text := range []func(paxos.Message) string{
		s.phaseText, s.leaderText, s.learningText, s.submissionText, s.initText, s.membersText,
	} {
		if t := text(m); t != "" {
			return t
		}
	}
	return m.Kind().String()
}

// phaseText describes the messages of the two phases of Paxos.
func (s *Runner) phaseText(m paxos.Message) string {
	switch m := m.(type) {
	case paxos.Prepare:
		return fmt.Sprintf("prepare ballot %v from slot %d", m.Ballot, m.First)
	case paxos.Promise:
		var parts []string
		for _, e := range m.Entries {
			parts = append(parts, fmt.Sprintf("slot %d accepted under %v: %s", e.Slot, e.Ballot, ValueText(e.Value)))
		}
		parts = append(parts, pageEnd(m.More, m.Next, len(m.Entries), "nothing accepted"))
		return fmt.Sprintf("promise ballot %v: %s%s", m.Ballot, strings.Join(parts, "; "),
			watermarksText(m.Chosen, m.Floor))
	case paxos.Accept:
		return fmt.Sprintf("accept ballot %v: %s%s", m.Ballot, proposalsText(m.Proposals), watermarksText(m.Chosen, 0))
	case paxos.Accepted:
		return fmt.Sprintf("accepted ballot %v: %s", m.Ballot, slotsText(m.Slots))
	case paxos.Nack:
		about := ""
		if m.Slot > 0 {
			about = fmt.Sprintf(", slot %d", m.Slot)
		}
		return fmt.Sprintf("nack ballot %v%s: %v; promised %v%s", m.Ballot, about, m.Reason, m.Promise,
			watermarksText(0, m.Floor))
	}
	return ""
}

// pageEnd describes the end of a paged reply: where the next page begins, or that there is none.
func pageEnd(more bool, next paxos.Slot, entries int, empty string) string {
	switch {
	case more:
		return fmt.Sprintf("more from slot %d", next)
	case entries == 0:
		return empty
	}
	return "end"
}

// watermarksText describes the watermarks that carry information.
func watermarksText(chosen, floor paxos.Slot) string {
	text := ""
	if chosen > 1 {
		text += fmt.Sprintf("; chosen below %d", chosen)
	}
	if floor > 1 {
		text += fmt.Sprintf("; truncated below %d", floor)
	}
	return text
}

// leaderText describes the messages by which nodes find the leader.
func (s *Runner) leaderText(m paxos.Message) string {
	switch m := m.(type) {
	case paxos.Survey:
		return "survey: what did you last hear of a leader?"
	case paxos.Surveyed:
		if m.Standing != paxos.Member {
			return fmt.Sprintf("surveyed: %v; %s", m.Standing, m.Why)
		}
		led := "no leader"
		if !m.Led.IsZero() {
			led = m.Led.String()
		}
		since := fmt.Sprintf("%d ticks ago", m.Silent)
		if m.Silent == paxos.NobodyListens {
			since = "once, and nobody listens there"
		}
		return fmt.Sprintf("surveyed: heard %s %s; promised %v%s", led, since, m.Promise,
			watermarksText(m.Chosen, m.Floor))
	case paxos.Heartbeat:
		return fmt.Sprintf("heartbeat %d of ballot %v%s", m.Count, m.Ballot, watermarksText(m.Chosen, 0))
	case paxos.Heard:
		return fmt.Sprintf("heard %d of ballot %v", m.Count, m.Ballot)
	case paxos.Gone:
		return fmt.Sprintf("knock: nobody listens at %s any more", m.Node)
	case paxos.Handover:
		return fmt.Sprintf("handover: I stop leading ballot %v, do not wait", m.Ballot)
	}
	return ""
}

// learningText describes the messages to and from learners.
func (s *Runner) learningText(m paxos.Message) string {
	switch m := m.(type) {
	case paxos.Learn:
		return "learn: I accepted " + votesText(m.Votes)
	case paxos.Highest:
		if m.Keep {
			return "highest: keep " + historyText(m.History)
		}
		return "highest: which is your highest slot?"
	case paxos.HighestIs:
		return fmt.Sprintf("highest-is: slot %d; I keep %s", m.Slot, historyText(m.History))
	case paxos.CatchUp:
		return fmt.Sprintf("catch-up: what do you know from slot %d on?", m.First)
	case paxos.Chosen:
		var parts []string
		for _, e := range m.Entries {
			parts = append(parts, fmt.Sprintf("slot %d %s", e.Slot, ValueText(e.Value)))
		}
		parts = append(parts, fmt.Sprintf("all below slot %d is applied", m.Watermark))
		return "chosen: " + strings.Join(parts, "; ")
	case paxos.Voted:
		return fmt.Sprintf("voted: %s%s",
			joinTexts(votesText(m.Votes), pageEnd(m.More, m.Next, len(m.Votes), "nothing")), watermarksText(0, m.Floor))
	case paxos.Finish:
		if m.First == m.Next {
			return fmt.Sprintf("finish: please fill the unused slots below %d", m.Next)
		}
		return fmt.Sprintf("finish: please get slots %d to %d chosen", m.First, m.Next-1)
	case paxos.Notify:
		var parts []string
		for _, o := range m.Outcomes {
			parts = append(parts, fmt.Sprintf("command %d %s", o.Sequence, outcomeText(o)))
		}
		parts = append(parts, fmt.Sprintf("all below slot %d is applied", m.Applied))
		return "notify: " + strings.Join(parts, "; ")
	}
	return ""
}

// submissionText describes the messages that bring a value to the leader, and their replies.
func (s *Runner) submissionText(m paxos.Message) string {
	switch m := m.(type) {
	case paxos.Submit:
		return "send " + bodyText(m.Body) + keyText(m.Key)
	case paxos.Settled:
		return s.settledText(m)
	case paxos.Propose:
		var parts []string
		for _, c := range m.Commands {
			if c.Session == 0 {
				return "propose: " + ValueText(paxos.Value{Commands: m.Commands})
			}
			parts = append(parts, fmt.Sprintf("command %d %s", c.Sequence, bodyText(c.Body)+keyText(c.Key)))
		}
		return fmt.Sprintf("propose, attempt %d: %s", m.Attempt, strings.Join(parts, "; "))
	case paxos.Proposed:
		var parts []string
		for _, p := range m.Placed {
			parts = append(parts, fmt.Sprintf("%s is chosen in slot %d", commandText(p.Session, p.Sequence), p.Slot))
		}
		return "proposed: " + strings.Join(parts, "; ")
	case paxos.Refused:
		var list []string
		for _, name := range m.Commands {
			list = append(list, fmt.Sprint(name.Sequence))
		}
		text := fmt.Sprintf("refused, attempt %d: command %s: %v", m.Attempt, strings.Join(list, ", "), m.Reason)
		if m.Uncertain {
			text += "; it may still be chosen"
		}
		if m.Leader != "" {
			text += fmt.Sprintf("; %s leads", m.Leader)
		}
		if m.Answering < m.Needed {
			text += fmt.Sprintf("; %d acceptors answer, %d are needed", m.Answering, m.Needed)
		}
		return text
	}
	return ""
}

func (s *Runner) settledText(m paxos.Settled) string {
	switch m.Fate {
	case paxos.FateKnown:
		return fmt.Sprintf("command %d: %s", m.Outcome.Sequence, outcomeText(m.Outcome))
	case paxos.FateNotApplied:
		return fmt.Sprintf("command %d: not applied: %v", m.Name.Sequence, m.Reason)
	case paxos.FateUnknown:
		return fmt.Sprintf("command %d: unknown: it may have been applied, or may yet be", m.Name.Sequence)
	}
	return fmt.Sprintf("command %d: pending", m.Name.Sequence)
}

// initText describes the messages that form a cluster from blank disks.
func (s *Runner) initText(m paxos.Message) string {
	switch m := m.(type) {
	case paxos.Init:
		return "init: make a cluster of the configured acceptors"
	case paxos.Initialised:
		text := fmt.Sprintf("initialised: %v, %s", m.Progress, s.names.cluster(m.Cluster))
		if len(m.Waiting) > 0 {
			text += fmt.Sprintf("; waiting for %s", human.List(m.Waiting))
		}
		return text + s.reasonText(m.Why)
	case paxos.Begin:
		return fmt.Sprintf("begin: make %s, whose log begins at slot %d", s.names.cluster(m.NewCluster), m.First)
	case paxos.Form:
		if m.NewCluster.IsZero() {
			return "form: where do you stand?"
		}
		return fmt.Sprintf("form: take part in %s", s.names.cluster(m.NewCluster))
	case paxos.Formed:
		if m.Standing == paxos.Blank {
			return "formed: I am blank"
		}
		return fmt.Sprintf("formed: I am %v in %s, with %s", m.Standing, s.names.cluster(m.Current),
			s.names.store(m.Store))
	case paxos.Enroll:
		return fmt.Sprintf("enroll: be a member of %s; its disks are %s", s.names.cluster(m.NewCluster),
			s.storesText(m.Stores))
	}
	return ""
}

func (s *Runner) storesText(stores []paxos.StoreOf) string {
	var list []string
	for _, o := range stores {
		list = append(list, s.names.store(o.Store))
	}
	return strings.Join(list, ", ")
}

// reasonText formats a reason as the end of a line, with short names for the clusters.
func (s *Runner) reasonText(text string) string {
	for _, c := range s.names.clusters {
		text = strings.ReplaceAll(text, "cluster "+c.String(), s.names.cluster(c))
	}
	if text == "" {
		return ""
	}
	return "; " + text
}

func (s *Runner) headerText(err error) string {
	if headerErr, ok := errors.AsType[*paxos.HeaderError](err); ok && headerErr.Field == "cluster" {
		return "it is of another cluster, or of none"
	}
	return err.Error()
}

// bodyText describes the body of a command. It quotes an appended value.
func bodyText(body []byte) string {
	if len(body) >= 2 {
		args := string(body[2:])
		switch {
		case bytes.Equal(body, kv.Append(args)):
			return strconv.Quote(args)
		case bytes.Equal(body, kv.BurnKey(args)):
			return "burn key " + strconv.Quote(args)
		}
	}
	if text := membersBodyText(body); text != "" {
		return text
	}
	return fmt.Sprintf("%x", body)
}

// ValueText describes what a slot holds: its commands in order, or a no-op.
func ValueText(v paxos.Value) string {
	if v.Began > 0 {
		return fmt.Sprintf("configuration %d began", v.Began)
	}
	if v.IsNoop() {
		return "no-op"
	}
	var list []string
	for _, c := range v.Commands {
		list = append(list, bodyText(c.Body))
	}
	return strings.Join(list, " + ")
}

func keyText(key string) string {
	if key == "" {
		return ""
	}
	return " under key " + strconv.Quote(key)
}

func outcomeText(o paxos.Outcome) string {
	text := fmt.Sprintf("%v in slot %d", o.Verdict, o.Slot)
	if o.Position > 0 {
		text += fmt.Sprintf(", position %d", o.Position)
	}
	return text
}
