apiVersion: v2
name: paxos
description: A linearizable key-value store on Multi-Paxos, which also speaks the APIs of etcd and Consul
type: application
# scripts/release.sh sets both versions.
version: 0.0.0
appVersion: local
# The pods are numbered from 1.
kubeVersion: ">=1.27.0-0"
