// Package manifests checks the files in k8s/ without a cluster. It renders every overlay as kubectl does, and decodes
// it strictly into the API's types. It checks pods against the restricted profile, the configuration against
// internal/node/config, and the NetworkPolicies against a table of allowed connections. That table is compared with the
// connections of a real local cluster. Prometheus' own engine evaluates each alert rule on data that shows its fault.
//
// It is a module of its own, so that the product does not depend on these libraries, and has only tests. test/e2e
// checks that a real API server accepts the manifests, and that they work on a real cluster.
package manifests
