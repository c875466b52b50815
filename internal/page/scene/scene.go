// Package scene plays short stories about consensus on a real cluster. A scene causes what it tells, finds it in the
// nodes' events, and fails if it did not happen. Whatever goes wrong, it undoes its faults and deletes its keys.
//
// The package shows nothing: internal/page and paxosctl scene present its steps. test/scenes is unrelated: it has
// conversations between simulated nodes.
package scene

import (
	"context"
	"fmt"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
)

// Text is a text in English and Portuguese.
type Text struct {
	EN string `json:"en"`
	PT string `json:"pt"`
}

// text formats both languages with the same arguments.
func text(en, pt string, args ...any) Text {
	return Text{fmt.Sprintf(en, args...), fmt.Sprintf(pt, args...)}
}

// Scene is one story.
type Scene struct {
	Name  string `json:"name"`
	Title Text   `json:"title"`
	About Text   `json:"about"`
	// Local is set if the scene needs a local cluster, and Deletes if it deletes a disk.
	Local   bool `json:"local"`
	Deletes bool `json:"deletes"`

	stops  bool // it stops single nodes, also without Local
	script func(*play)
}

// All lists the scenes, in the order in which they build on each other.
var All = []*Scene{chooseScene, counterScene, electionScene, duelScene, quorumScene, partitionScene, lostDiskScene}

// Find returns the scene of a name, or nil.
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
	// Options are the possible answers to a question, and Answer is the index of the right one.
	Options []Text `json:"options,omitempty"`
	Answer  int    `json:"answer"`
	Command string `json:"command,omitempty"`
	// Events are the evidence for the sentence.
	Events []client.Event `json:"events,omitempty"`
	// Waits is set if the viewer may take their time before the scene continues.
	Waits bool `json:"waits"`
}

// Stage is the cluster on which a scene plays, and its viewer.
type Stage struct {
	Targets func() []diagnose.Target
	// Client returns a client for one node, with the viewer's credentials.
	Client func(address string) (*client.Client, error)
	// Faults is nil unless the cluster is local. The viewer must then stop and start nodes.
	Faults *local.Faults
	// Kubectl returns a kubectl command line. It is nil outside Kubernetes.
	Kubectl func(args string) string
	// Life limits the cleanup, which continues after the scene's own context has ended.
	Life context.Context
	// Show presents a step. It may block if the step Waits.
	Show func(context.Context, Step) error
}
