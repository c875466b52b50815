package paxos_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"paxos/acceptor"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
)

// This test connects only the four types that implement the rules of Paxos Made Simple.

const voters, proposers, slots = 3, 3, 2

func isQuorum(v paxos.Voters) bool { return len(v) > voters/2 }

// votes implements acceptor.Votes.
type votes map[paxos.Slot]paxos.Vote

func (v votes) Last(slot paxos.Slot) paxos.Vote { return v[slot] }
func (v votes) Put(vote paxos.Vote)             { v[vote.Slot] = vote }

func (v votes) From(paxos.Slot) (entries []paxos.Entry, next paxos.Slot, more bool) {
	for _, vote := range v {
		entries = append(entries, paxos.Entry{Slot: vote.Slot, Ballot: vote.Ballot, Value: *vote.Value})
	}
	return entries, 0, false
}

// network is a network of voters, proposers and one learner. A message is the function that handles it.
type network struct {
	t        *testing.T
	messages []func()
	voters   [voters]acceptor.Voter
	tallies  [slots + 1]*learner.Tally
	chosen   map[paxos.Slot]paxos.Digest
}

func (net *network) send(message func()) { net.messages = append(net.messages, message) }

// broadcast sends a message to all voters.
func (net *network) broadcast(message func(*acceptor.Voter, paxos.StoreOf)) {
	for i := range net.voters {
		net.send(func() { message(&net.voters[i], paxos.StoreOf{Store: paxos.StoreID(i)}) })
	}
}

// campaign runs both phases of a ballot, which proposes its own value in every slot where it may.
func (net *network) campaign(ballot paxos.Ballot) {
	promises, leads := proposer.NewPromises(ballot), false
	net.broadcast(func(v *acceptor.Voter, id paxos.StoreOf) {
		if promise, _, ok := v.Prepare(paxos.Prepare{Ballot: ballot, First: 1}); ok {
			net.send(func() {
				if promises.Add(id, promise); !leads && promises.HasQuorum(isQuorum) {
					leads = true
					net.lead(ballot, promises.Dictated(1, paxos.Value{}))
				}
			})
		}
	})
}

// lead is phase 2. It proposes the values that the promises dictate, and a value of its own in the remaining slots.
func (net *network) lead(ballot paxos.Ballot, dictated []paxos.Proposal) {
	proposals := &proposer.Proposals{Chosen: 1}
	for proposals.Begin(ballot, dictated); proposals.Next <= slots; {
		proposals.Append(paxos.Value{Commands: []paxos.Command{{Body: fmt.Append(nil, ballot, proposals.Next)}}})
	}
	for proposals.HasUnsent() {
		accept := paxos.Accept{Ballot: ballot, Proposals: []paxos.Proposal{proposals.Take()}}
		net.broadcast(func(v *acceptor.Voter, id paxos.StoreOf) {
			cast, _, _ := v.Accept(accept)
			for _, vote := range cast {
				accepted := paxos.Accepted{Ballot: ballot, Slots: []paxos.Slot{vote.Slot}}
				net.send(func() {
					if len(proposals.Add(id, accepted, isQuorum)) > 0 {
						net.seeChosen(vote)
					}
				})
				net.send(func() {
					if net.tallies[vote.Slot].Add(id, vote, isQuorum) != learner.TooFewVotes {
						net.seeChosen(vote)
					}
				})
			}
		})
	}
}

// seeChosen is called when a proposer or the learner believes that a value is chosen.
func (net *network) seeChosen(v paxos.Vote) {
	if earlier, ok := net.chosen[v.Slot]; ok && earlier != v.Digest {
		net.t.Fatalf("ballot %v has chosen a second value in slot %d", v.Ballot, v.Slot)
	}
	net.chosen[v.Slot] = v.Digest
}

// deliver takes a message at random. A faulty network loses a fifth of them, and repeats a fifth.
func (net *network) deliver(random *rand.Rand, isFaulty bool) {
	i, roll := random.IntN(len(net.messages)), random.IntN(5)
	message := net.messages[i]
	if !isFaulty || roll != 0 {
		net.messages = append(net.messages[:i], net.messages[i+1:]...)
	}
	if !isFaulty || roll != 1 {
		message()
	}
}

func TestPaxosChoosesOneValueInASlot(t *testing.T) {
	for seed := range uint64(1000) {
		net, random := &network{t: t, chosen: map[paxos.Slot]paxos.Digest{}}, rand.New(rand.NewPCG(seed, 0))
		for i := range net.voters {
			net.voters[i].Votes = votes{}
		}
		for slot := range net.tallies {
			net.tallies[slot] = learner.NewTally()
		}
		const ballots = 8 // the last ballot has a reliable network and no rival
		for number := range paxos.Number(ballots) {
			net.campaign(paxos.Ballot{Number: number + 1, Proposer: paxos.NodeID(fmt.Sprint(random.IntN(proposers)))})
			for steps := random.IntN(30); len(net.messages) > 0 && (steps > 0 || number == ballots-1); steps-- {
				net.deliver(random, number < ballots-1)
			}
		}
		for slot := paxos.Slot(1); slot <= slots; slot++ {
			if value, ok := net.tallies[slot].Chosen(); !ok || value.Digest() != net.chosen[slot] {
				t.Fatalf("seed %d: the learner lacks the chosen value of slot %d", seed, slot)
			}
		}
	}
}
