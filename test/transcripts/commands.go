package transcripts

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"paxos/internal/kv"
	"paxos/internal/session"
	"paxos/paxos"
	"paxos/proposer"
)

// A transcript is a script that drives a few nodes, step by step. Its language borrows from the theatre: the cast is
// the set of nodes, and a node is on the stage once it exists. README.md describes the commands.
//
// commands maps the first word of a script's line to the function that executes the rest.
var commands map[string]func(*Runner, string) error

func init() {
	commands = map[string]func(*Runner, string) error{
		"cast": cmdCast, "pages": cmdPages, "window": cmdWindow, "leave": cmdLeaveOut, "tell": cmdTell,
		"initialise": cmdInitialise, "init": cmdInit, "begin": cmdBegin, "gossip": cmdGossip, "send": cmdSend,
		"deliver": cmdDeliver, "wait": cmdWait, "cut": cmdCut, "heal": cmdHeal, "hold": cmdHold, "release": cmdRelease,
		"drop": cmdDrop, "repeat": cmdRepeat, "crash": cmdCrash, "restart": cmdRestart, "wipe": cmdWipe,
		"save": cmdSave, "put": cmdPutBack, "truncate": cmdTruncate, "stop": cmdStop, "knock": cmdKnock,
		"show": cmdShow, "log": cmdLog, "expect": cmdExpect,
		"members": cmdMembersMayChange, "bring": cmdBring, "change": cmdChange,
	}
}

// Execute executes one line of a script. The prefix "quietly" suppresses its output.
func (s *Runner) Execute(command string) error {
	word, args, _ := strings.Cut(command, " ")
	if word == "quietly" {
		s.silent = true
		defer func() { s.silent, s.printedTick = false, s.tick }()
		word, args, _ = strings.Cut(args, " ")
	}
	do := commands[word]
	if do == nil {
		return fmt.Errorf("%q is no command", word)
	}
	return do(s, strings.TrimSpace(args))
}

// cmdCast creates the nodes: "cast 3 acceptors, 1 proposer, 2 learners, 1 client".
func cmdCast(s *Runner, args string) error {
	if len(s.nodes) > 0 {
		return errors.New("the cast is on the stage already")
	}
	count := map[string]int{}
	for part := range strings.SplitSeq(args, ",") {
		var n int
		var role string
		if _, err := fmt.Sscanf(strings.TrimSpace(part), "%d %s", &n, &role); err != nil {
			return fmt.Errorf("%q: a number and a role are needed", part)
		}
		count[strings.TrimSuffix(role, "s")] = n
	}
	s.AddNodes(count["acceptor"], count["proposer"], count["learner"], count["client"])
	return nil
}

// cmdPages sets the size of a page: "pages of 100 bytes". It must come before "cast".
func cmdPages(s *Runner, args string) (err error) {
	s.sizes.page, err = parseNumber(strings.TrimSuffix(strings.TrimPrefix(args, "of "), " bytes"))
	return err
}

// cmdWindow sets the leader's window: "window of 2 slots". It must come before "cast".
func cmdWindow(s *Runner, args string) (err error) {
	s.sizes.window, err = parseNumber(strings.TrimSuffix(strings.TrimPrefix(args, "of "), " slots"))
	return err
}

func parseNumber(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("%q: a number is needed", text)
	}
	return n, nil
}

// cmdLeaveOut hides kinds of messages from the output: "leave out heartbeats, surveys". "tell" shows them again.
func cmdLeaveOut(s *Runner, args string) error {
	return s.setHidden(strings.TrimPrefix(args, "out "), true)
}

// cmdTell shows kinds of messages again that cmdLeaveOut has hidden.
func cmdTell(s *Runner, args string) error { return s.setHidden(args, false) }

func (s *Runner) setHidden(list string, hidden bool) error {
	for group := range strings.SplitSeq(list, ",") {
		group = strings.TrimSpace(group)
		for _, kind := range append(messageGroups[group], group) {
			s.hiddenKinds[kind] = hidden
		}
	}
	return nil
}

// cmdInitialise forms the cluster with real messages, which are not printed, and waits until every node knows it.
func cmdInitialise(s *Runner, args string) error {
	s.silent = true
	defer func() { s.silent, s.printedTick = false, s.tick }()
	if err := cmdInit(s, string(s.config.Acceptors[0])); err != nil {
		return err
	}
	s.Deliver(filter{})
	for range 20 {
		if !slices.ContainsFunc(s.nodes, (*node).isNew) {
			return nil
		}
		s.Tick(s.allIDs())
	}
	return errors.New("some nodes did not find their cluster")
}

// isNew reports whether a node does not know its cluster yet, or is a client service that has heard from no learner.
func (a *node) isNew() bool {
	c, ok := a.role.(*session.Session)
	return a.role.Header().Cluster.IsZero() || ok && c.Status().Applied == 0
}

func (s *Runner) allIDs() []paxos.NodeID {
	var list []paxos.NodeID
	for _, a := range s.nodes {
		list = append(list, a.id)
	}
	return list
}

// fromUser queues a message from the user.
func (s *Runner) fromUser(to string, m paxos.Message) error {
	a := s.findNode(paxos.NodeID(to))
	if a == nil {
		return fmt.Errorf("there is no %q on the stage", to)
	}
	s.inTransit = append(s.inTransit,
		&pendingMessage{Envelope: paxos.Envelope{From: user, To: a.id, Config: s.config.Stamp(), Message: m}})
	return nil
}

// cmdInit makes the user ask the named acceptor to initialise a cluster.
func cmdInit(s *Runner, args string) error { return s.fromUser(args, paxos.Init{}) }

// cmdBegin forms a cluster that continues from a restored state: "begin acceptor1 at slot 500".
func cmdBegin(s *Runner, args string) error {
	var to string
	m := paxos.Begin{NewCluster: paxos.ClusterID{15: byte(s.nextID())}, NewConfig: s.config, Time: 60_000}
	if _, err := fmt.Sscanf(args, "%s at slot %d", &to, &m.First); err != nil {
		return fmt.Errorf("%q: an acceptor and a slot are needed", args)
	}
	return s.fromUser(to, m)
}

// cmdGossip tells learners and client services who leads: "gossip proposer1".
func cmdGossip(s *Runner, args string) error {
	s.Gossip(paxos.NodeID(args))
	return nil
}

// cmdSend submits a value: `send client1 "a"`, optionally followed by `key "k"` and `patience 30`, a timeout in ticks.
func cmdSend(s *Runner, args string) error {
	to, args, _ := strings.Cut(args, " ")
	quoted, err := strconv.QuotedPrefix(args)
	if err != nil {
		return fmt.Errorf("%s: a value in quotation marks is needed", args)
	}
	value, _ := strconv.Unquote(quoted)
	m := paxos.Submit{Body: kv.Append(value), Ticks: 400}
	words := strings.Fields(args[len(quoted):])
	for i := 0; i+1 < len(words); i += 2 {
		switch words[i] {
		case "key":
			m.Key = strings.Trim(words[i+1], `"`)
		case "patience":
			if m.Ticks, err = parseNumber(words[i+1]); err != nil {
				return err
			}
		default:
			return fmt.Errorf("%q: key or patience is needed", words[i])
		}
	}
	return s.fromUser(to, m)
}

// recordAnswer records a user's answer, for "expect answer".
func (s *Runner) recordAnswer(e paxos.Envelope) {
	m, ok := e.Message.(paxos.Settled)
	if !ok {
		return
	}
	if n, text, ok := strings.Cut(s.settledText(m), ": "); ok {
		s.answers[string(e.From)+" "+n] = text
	}
}

// cmdDeliver delivers all messages, or those between the given nodes.
func cmdDeliver(s *Runner, args string) error {
	f, err := s.parseFilter(args)
	if err == nil {
		s.Deliver(f)
	}
	return err
}

// maxWaitTicks is how many ticks "wait until" waits before it fails.
const maxWaitTicks = 3000

// cmdWait lets ticks pass: "wait 10" or "wait until proposer1 leads". With "only NODES" at the end, only these nodes
// tick.
func cmdWait(s *Runner, args string) error {
	args, set, hasOnly := strings.Cut(args, " only ")
	ids := s.allIDs()
	if hasOnly {
		var err error
		if ids, err = s.parseSet(set, nil); err != nil {
			return err
		}
	}
	condition, until := strings.CutPrefix(args, "until ")
	n := maxWaitTicks
	if !until {
		var err error
		if n, err = parseNumber(args); err != nil {
			return err
		}
	}
	for range n {
		if until {
			if holds, err := s.evalCondition(condition); holds || err != nil {
				return err
			}
		}
		s.Tick(ids)
	}
	if until {
		return fmt.Errorf("after %d ticks it is not so that %s", maxWaitTicks, condition)
	}
	if s.printedTick != s.tick && !s.silent {
		s.printedTick = s.tick
		s.print(fmt.Sprintf("(tick %d)", s.tick))
	}
	return nil
}

// evalCondition evaluates a condition of "wait until": "proposer1 leads", "somebody leads", "nobody leads", "proposer1
// prepares", "learner1 applied slot 3", "client1 is answered", or "learner1 knows configuration 1, complete".
func (s *Runner) evalCondition(condition string) (bool, error) {
	who, what, _ := strings.Cut(condition, " ")
	switch {
	case condition == "somebody leads":
		return len(s.leaders()) > 0, nil
	case condition == "nobody leads":
		return len(s.leaders()) == 0, nil
	}
	a := s.findNode(paxos.NodeID(who))
	if a == nil || a.role == nil {
		return false, fmt.Errorf("%q is not on the stage", who)
	}
	if p, ok := a.role.(*proposer.Proposer); ok {
		switch what {
		case "leads":
			return p.Status().Phase == proposer.Leading, nil
		case "prepares":
			return p.Status().Phase == proposer.Preparing, nil
		}
	}
	if slot, ok := strings.CutPrefix(what, "applied slot "); ok && a.kind == paxos.LearnerRole {
		n, err := parseNumber(slot)
		return len(a.log()) >= n, err
	}
	if description, ok := strings.CutPrefix(what, "knows "); ok {
		return configurationText(a.configuration()) == description, nil
	}
	if what == "is answered" && a.kind == paxos.ClientRole {
		return a.pendingCommands() == 0, nil
	}
	return false, fmt.Errorf("%q cannot be waited for", condition)
}

func (s *Runner) leaders() []paxos.NodeID {
	var list []paxos.NodeID
	for _, a := range s.nodes {
		if p, ok := a.role.(*proposer.Proposer); ok && p.Status().Leading {
			list = append(list, a.id)
		}
	}
	return list
}
