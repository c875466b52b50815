// Package kube reaches a cluster on Kubernetes from outside: through the API server's proxy, with the credentials of a
// kubeconfig. Cluster.RoundTrip rewrites requests for a node's Service or a pod's address, so callers need not know
// about the proxy. Cluster.Nodes lists the deployed nodes and the state of their pods. If the nodes require TLS, an
// operator's requests go through port-forwards instead (Cluster.ConfigureTLS).
//
// The package changes nothing on Kubernetes, runs nothing in a pod, and knows neither the protocol nor the nodes' API.
// It decodes a few fields of pods and Deployments into its own structs, because the typed clients would double the size
// of paxosctl. Its neighbours: internal/cluster/local handles a cluster on this host, package client uses a Cluster as
// its HTTP transport, and internal/ctl prints what a Cluster reports.
package kube
