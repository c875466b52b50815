{{- if include "paxos.enabled" . }}
# Machines reach each other on all their ports. Everybody else reaches only the APIs.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: machine
  labels: { {{- include "paxos.labels" . }}}
spec:
  podSelector: {matchLabels: {role: machine}}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - {port: http, protocol: TCP}
        {{- range $port, $api := pick .Values "etcd" "consul" }}
        {{- if $api.enabled }}
        - {port: {{ $port }}, protocol: TCP}
        {{- end }}
        {{- end }}
        {{- if (.Values.dns).enabled }}
        - {port: dns, protocol: TCP}
        - {port: dns-udp, protocol: UDP}
        {{- end }}
    - from: [{podSelector: {matchLabels: {role: machine}}}]
  egress:
    - to: [{podSelector: {matchLabels: {role: machine}}}]
    {{- range .Values.checkNetworks }}
    - to: [{ipBlock: {cidr: {{ quote . }}}}]
    {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: dns
  labels: { {{- include "paxos.labels" . }}}
spec:
  podSelector: {matchLabels: {role: machine}}
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
      ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    {{- range .Values.dnsEgress }}
    - {{ toJson . }}
    {{- end }}
---
# The chart's jobs ask acceptors and learners too.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: paxosctl
  labels: { {{- include "paxos.labels" . }}}
spec:
  podSelector: {matchLabels: {role: machine}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app.kubernetes.io/name: paxosctl}}}]
{{- end }}
