package main

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const namespace = "default"

var (
	configMaps  = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	pods        = schema.GroupVersionResource{Version: "v1", Resource: "pods"}
	nodes       = schema.GroupVersionResource{Version: "v1", Resource: "nodes"}
	deployments = schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "deployments"}
	widgets     = schema.GroupVersionResource{Group: "paxos.example", Version: "v1", Resource: "widgets"}
	definitions = schema.GroupVersionResource{
		Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions",
	}
)

const widgetDefinition = `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
	"metadata": {"name": "widgets.paxos.example"},
	"spec": {"group": "paxos.example", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
		"versions": [{"name": "v1", "served": true, "storage": true,
			"schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`

// nodeManifest is a Node without a kubelet: the scheduler binds pods to it, and they never run.
const nodeManifest = `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node"},
	"status": {"capacity": {"cpu": "100", "memory": "100Gi", "pods": "1000"}}}`

// A manifest returns the JSON of an object for the nth write of a writer.
type manifest func(name string, n int) string

func configMap(_ string, n int) string {
	return fmt.Sprintf(`{"apiVersion": "v1", "kind": "ConfigMap", "data": {"n": "%d", "padding": %q}}`,
		n, strings.Repeat("x", 256))
}

func widget(_ string, n int) string {
	return fmt.Sprintf(`{"apiVersion": "paxos.example/v1", "kind": "Widget", "spec": {"n": %d}}`, n)
}

// deployment has pods that tolerate a node that is not ready, and that can be deleted without a kubelet.
func deployment(name string, n int) string {
	return fmt.Sprintf(`{"apiVersion": "apps/v1", "kind": "Deployment",
		"spec": {"replicas": %d, "selector": {"matchLabels": {"app": %[2]q}},
			"template": {"metadata": {"labels": {"app": %[2]q}},
				"spec": {"terminationGracePeriodSeconds": 0, "tolerations": [{"operator": "Exists"}],
					"containers": [{"name": "main", "image": "none"}]}}}}`, 1+n%3, name)
}

// decode panics on an error, because all manifests are in this file.
func decode(text string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	if err := o.UnmarshalJSON([]byte(text)); err != nil {
		panic(err)
	}
	return o
}
