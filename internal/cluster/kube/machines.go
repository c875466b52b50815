package kube

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
)

// machinesAnnotation is the annotation that says how many machines a StatefulSet has, even while it is scaled down.
const machinesAnnotation = "paxos/machines"

// maxMachines bounds that annotation.
const maxMachines = 64

// listMachines returns the nodes in the StatefulSets of machines (k8s/overlays/compact). It returns nil if it cannot
// read the StatefulSets, because the user of a cluster without machines need not have that permission.
func (c *Cluster) listMachines(ctx context.Context, pods []pod) []Node {
	var sets deploymentList // a StatefulSet has the same fields
	if c.get(ctx, "/apis/apps/v1/namespaces/"+url.PathEscape(c.Namespace)+"/statefulsets", &sets) != nil {
		return nil
	}
	return nodesOfMachines(sets.Items, pods)
}

// nodesOfMachines returns four nodes for each pod that a StatefulSet should have. The pods are numbered from 1.
func nodesOfMachines(sets []deployment, pods []pod) (list []Node) {
	for _, set := range sets {
		count, _ := strconv.Atoi(set.Metadata.Annotations[machinesAnnotation]) // 0 if it has no machines
		for i := 1; i <= min(count, maxMachines); i++ {
			name := fmt.Sprintf("%s-%d", set.Metadata.Name, i)
			n := Node{Deployed: true, scaleArgs: fmt.Sprintf("statefulset %s --replicas=%d", set.Metadata.Name, count)}
			if set.Spec.Replicas == nil || i <= *set.Spec.Replicas {
				n.Replicas = 1
			}
			if at := slices.IndexFunc(pods, func(p pod) bool { return p.Metadata.Name == name }); at >= 0 {
				n.Pods = []Pod{pods[at].toPod()}
			}
			for role := range ports {
				n.ID, n.Role = name+"-"+role, role
				list = append(list, n)
			}
		}
	}
	sortNodes(list)
	return list
}

// OnMachine reports whether the node shares its pod with other roles.
func (n Node) OnMachine() bool { return n.scaleArgs != "" }
