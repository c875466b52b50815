package kube

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Node is a node as Kubernetes sees it.
type Node struct {
	ID        string // the name of the node, of its Deployment and of its Service
	Role      string
	Deployed  bool   // it has a Deployment
	Replicas  int    // how many pods are requested
	Why       string // why the Deployment cannot create a pod, or ""
	Pods      []Pod  // the existing pods, the newest last
	scaleArgs string // for the node of a machine, the arguments of kubectl scale that start all machines
}

// Pod is a pod of a node.
type Pod struct {
	Name, IP, Phase string
	Ready           bool
	Restarts        int
	Why             string // why the pod does not run or is not ready, or ""
	created         string
}

// ports maps each role to its port, which is the same in pods and Services.
var ports = map[string]int{"proposer": 3000, "acceptor": 4000, "learner": 5000, "client": 6000}

// Address returns the address of the node's Service, which does not change when a pod is replaced.
func (n Node) Address() string { return fmt.Sprintf("%s:%d", n.ID, ports[n.Role]) }

// Up reports whether the node has a ready pod.
func (n Node) Up() bool { return slices.ContainsFunc(n.Pods, func(p Pod) bool { return p.Ready }) }

// State describes in a few words the node's state on Kubernetes.
func (n Node) State() string {
	if len(n.Pods) == 0 {
		switch {
		case !n.Deployed:
			return "it has no Deployment"
		case n.Replicas == 0:
			return "scaled to zero"
		}
		return strings.TrimSuffix("no pod yet: "+n.Why, ": ")
	}
	p := n.Pods[len(n.Pods)-1]
	state := p.Phase
	switch {
	case p.Why != "":
		state += ": " + p.Why
	case !p.Ready && p.Phase == "Running":
		state += ", not ready"
	}
	if n.Deployed && n.Replicas == 0 {
		state += "; scaled to zero"
	}
	if p.Restarts == 1 {
		state += "; 1 restart"
	} else if p.Restarts > 1 {
		state += fmt.Sprintf("; %d restarts", p.Restarts)
	}
	return state
}

// These types hold the fields that this package reads from the API's objects.
type (
	metadata struct {
		Name              string            `json:"name"`
		Labels            map[string]string `json:"labels"`
		Annotations       map[string]string `json:"annotations"`
		CreationTimestamp string            `json:"creationTimestamp"`
		DeletionTimestamp string            `json:"deletionTimestamp"`
	}
	condition struct {
		Type    string `json:"type"`
		Status  string `json:"status"`
		Reason  string `json:"reason"`
		Message string `json:"message"`
	}
	deploymentList struct {
		Items []deployment `json:"items"`
	}
	deployment struct {
		Metadata metadata `json:"metadata"`
		Spec     struct {
			Replicas *int `json:"replicas"`
			Template struct {
				Metadata metadata `json:"metadata"`
			} `json:"template"`
		} `json:"spec"`
		Status struct {
			Conditions []condition `json:"conditions"`
		} `json:"status"`
	}
	podList struct {
		Items []pod `json:"items"`
	}
	pod struct {
		Metadata metadata `json:"metadata"`
		Status   struct {
			Phase      string      `json:"phase"`
			Reason     string      `json:"reason"`
			Message    string      `json:"message"`
			PodIP      string      `json:"podIP"`
			Conditions []condition `json:"conditions"`
			Containers []container `json:"containerStatuses"`
		} `json:"status"`
	}
	container struct {
		Name         string         `json:"name"`
		RestartCount int            `json:"restartCount"`
		State        containerState `json:"state"`
		LastState    containerState `json:"lastState"`
	}
	containerState struct {
		Waiting    *stateReason `json:"waiting"`
		Terminated *stateReason `json:"terminated"`
	}
	stateReason struct {
		Reason   string `json:"reason"`
		Message  string `json:"message"`
		ExitCode int    `json:"exitCode"`
	}
)

// nodesOf matches pods to Deployments, and returns the nodes sorted by role and name.
func nodesOf(deployments []deployment, pods []pod) []Node {
	found := map[string]*Node{}
	node := func(id, role string) *Node {
		if found[id] == nil {
			found[id] = &Node{ID: id, Role: role}
		}
		return found[id]
	}
	for _, d := range deployments {
		role := cmp.Or(d.Spec.Template.Metadata.Labels["role"], d.Metadata.Labels["role"])
		if ports[role] == 0 {
			continue
		}
		n := node(d.Metadata.Name, role)
		n.Deployed, n.Replicas = true, 1
		if d.Spec.Replicas != nil {
			n.Replicas = *d.Spec.Replicas
		}
		for _, c := range d.Status.Conditions {
			if c.Type == "ReplicaFailure" && c.Status == "True" {
				n.Why = c.Message
			}
		}
	}
	for _, p := range pods {
		labels := p.Metadata.Labels
		if ports[labels["role"]] == 0 || labels["app"] == "" {
			continue
		}
		n := node(labels["app"], labels["role"])
		n.Pods = append(n.Pods, p.toPod())
	}
	list := make([]Node, 0, len(found))
	for _, n := range found {
		slices.SortFunc(n.Pods, func(a, b Pod) int {
			return cmp.Or(strings.Compare(a.created, b.created), strings.Compare(a.Name, b.Name))
		})
		list = append(list, *n)
	}
	sortNodes(list)
	return list
}

func sortNodes(list []Node) {
	slices.SortFunc(list, func(a, b Node) int {
		return cmp.Or(cmp.Compare(ports[a.Role], ports[b.Role]), cmp.Compare(len(a.ID), len(b.ID)),
			strings.Compare(a.ID, b.ID))
	})
}

func (p pod) toPod() Pod {
	s := Pod{
		Name:    p.Metadata.Name,
		IP:      p.Status.PodIP,
		Phase:   p.Status.Phase,
		Why:     p.problem(),
		created: p.Metadata.CreationTimestamp,
	}
	for _, c := range p.Status.Containers {
		s.Restarts += c.RestartCount
	}
	for _, c := range p.Status.Conditions {
		if c.Type == "Ready" && c.Status == "True" {
			s.Ready = p.Metadata.DeletionTimestamp == ""
		}
	}
	return s
}

// problem returns Kubernetes' reason why the pod does not run, or "".
func (p pod) problem() string {
	if p.Metadata.DeletionTimestamp != "" {
		return "it is being deleted"
	}
	for _, c := range p.Status.Containers {
		switch {
		case c.State.Waiting != nil && c.State.Waiting.Reason != "ContainerCreating":
			text := describeReason(c.State.Waiting)
			if last := c.LastState.Terminated; last != nil {
				text += fmt.Sprintf(" (it ended with exit code %d, %s)", last.ExitCode, last.Reason)
			}
			return text
		case c.State.Terminated != nil:
			return fmt.Sprintf("%s, exit code %d", describeReason(c.State.Terminated), c.State.Terminated.ExitCode)
		}
	}
	for _, c := range p.Status.Conditions {
		if c.Type == "PodScheduled" && c.Status != "True" {
			return describeReason(&stateReason{Reason: c.Reason, Message: c.Message})
		}
	}
	return describeReason(&stateReason{Reason: p.Status.Reason, Message: p.Status.Message})
}

func describeReason(r *stateReason) string {
	if r.Reason != "" && r.Message != "" {
		return r.Reason + ": " + r.Message
	}
	return r.Reason + r.Message
}
