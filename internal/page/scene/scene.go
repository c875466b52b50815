// Package scene plays scenes, which are short scripted demonstrations of Paxos on a real cluster. A scene causes the
// situation that it describes, verifies it in the nodes' events, and fails if it did not happen. It always undoes its
// faults and deletes its keys.
//
// The package displays nothing: internal/page and paxosctl scene present its steps.
package scene

import (
	"context"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/page/observe"
	"paxos/paxos"
)

// Scene is one demonstration.
type Scene struct {
	Name  string `json:"name"`
	Title Text   `json:"title"`
	About Text   `json:"about"`
	// Local is set if the scene needs a local cluster, and Deletes if it deletes a disk.
	Local   bool `json:"local"`
	Deletes bool `json:"deletes"`

	// Interactive is set for the scene "you". It has no script: the page makes the viewer's moves.
	Interactive bool `json:"interactive,omitempty"`

	steps                int  // the number of steps, including the last
	proposers, acceptors int  // the minimum numbers that the scene needs
	stops                bool // the scene stops nodes, even if Local is false
	script               func(*playback)
}

// All lists the scenes, in the order in which they build on each other.
var All = []*Scene{problemScene, chooseScene, youScene, counterScene, electionScene, duelScene, quorumScene,
	partitionScene, lostDiskScene}

var youScene = &Scene{
	Name:  "you",
	Title: text("You are the proposer", "Você é o proposer"),
	About: text("Send Prepare and Accept yourself, against a rival. The acceptors refuse any move that breaks a rule.",
		"Envie você mesmo Prepare e Accept, contra um rival. Os acceptors recusam todo lance que quebre uma regra."),
	Interactive: true,
	acceptors:   3,
}

// Obstacle returns why the scene cannot play on a stage, or the zero Text.
func (s *Scene) Obstacle(stage *Stage) Text {
	count, hasMachines := map[paxos.RoleName]int{}, false
	for _, t := range stage.Targets() {
		count[t.Role]++
		hasMachines = hasMachines || t.ID.Machine() != ""
	}
	switch {
	case stage.Faults == nil && (s.Local || s.stops && hasMachines || s.Interactive && stage.IsSecure):
		return text("This scene needs a local cluster: paxosctl local up starts one.",
			"Esta cena precisa de um cluster local: paxosctl local up inicia um.")
	case count[paxos.AcceptorRole] < s.acceptors:
		return text("This scene needs %d acceptors.", "Esta cena precisa de %d acceptors.", s.acceptors)
	case count[paxos.ProposerRole] < s.proposers:
		return text("This scene needs %d proposers.", "Esta cena precisa de %d proposers.", s.proposers)
	}
	return Text{}
}

// Find returns the scene with the given name, or nil.
func Find(name string) *Scene {
	for _, s := range All {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// StepKind says how a step is presented.
type StepKind string

// The kinds of steps. The last step of a scene is Done or Failed.
const (
	Say    StepKind = "say"
	Ask    StepKind = "ask"
	Do     StepKind = "do" // the viewer must run a command
	Done   StepKind = "done"
	Failed StepKind = "failed"
)

// Step is one sentence of a scene.
type Step struct {
	Kind StepKind `json:"kind"`
	Text Text     `json:"text"`
	// Number counts from 1 to Of. A step of the kind Do has the number of the step that follows it.
	Number int `json:"number"`
	Of     int `json:"of"`
	// Options are the possible answers to a question, and Answer is the index of the right one.
	Options []Text `json:"options,omitempty"`
	Answer  int    `json:"answer"`
	Command string `json:"command,omitempty"`
	// Events are the evidence for the sentence.
	Events []client.Event `json:"events,omitempty"`
	// Before is set with Events, so that a picture can replay them.
	Before *Moment `json:"before,omitempty"`
	// Labels name the values of votes that the acceptors may have replaced since.
	Labels []observe.Label `json:"labels,omitempty"`
	// Counts has the value of the scene's counter after each slot that concerns it.
	Counts map[paxos.Slot]int `json:"counts,omitempty"`
	// Hides lists the roles and terms that the scene has not introduced yet.
	Hides []string `json:"hides,omitempty"`
	// Waits is set if the viewer may take their time before the scene continues.
	Waits bool `json:"waits"`
}

// Moment is the cluster before the events of a step: the nodes' states at some time, and the events since then.
type Moment struct {
	// In Nodes, Unreachable and Held have their values at the time of the step, because no event reports their changes.
	Nodes  []observe.Node `json:"nodes"`
	Events []client.Event `json:"events"`
	Quorum int            `json:"quorum"`
}

// Stage is the cluster on which a scene plays, and its viewer.
type Stage struct {
	Targets func() []diagnose.Target
	// Client returns a client for one node, with the viewer's credentials.
	Client func(address string) (*client.Client, error)
	// Faults is nil unless the cluster is local. Without it, the viewer must stop and start nodes.
	Faults *local.Faults
	// Kubectl returns a kubectl command line. It is nil outside Kubernetes.
	Kubectl func(args string) string
	// Home is the client service that presents the scene, or "". The scene never stops its process.
	Home paxos.NodeID
	// IsSecure is set if nodes need certificates.
	IsSecure bool
	// Life limits the cleanup, which continues after the scene's own context has ended.
	Life context.Context
	// Show presents a step. It may block if the step Waits.
	Show func(context.Context, Step) error
}
