{{- if include "paxos.enabled" . }}
{{- /* Browsers and Node's fetch refuse port 6000, which X11 uses. */}}
{{- $web := "{name: web, port: 6001, targetPort: http, protocol: TCP, appProtocol: tcp}" }}
# Machines find each other here, before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: paxos-gossip
  labels: { {{- include "paxos.labels" . }}, app.kubernetes.io/component: gossip}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: paxos}
  ports:
    - {name: gossip, port: 7946, targetPort: gossip, protocol: TCP, appProtocol: tcp}
    - {name: gossip-udp, port: 7946, targetPort: gossip-udp, protocol: UDP}
{{- range $port, $api := dict "http" (dict "enabled" true "port" 6000) "etcd" .Values.etcd "consul" .Values.consul }}
{{- if $api.enabled }}
---
# For users: any machine that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ eq $port "http" | ternary "client" $port }}
  labels: { {{- include "paxos.labels" . }}, app.kubernetes.io/component: client}
spec:
  selector: {app.kubernetes.io/name: paxos, app.kubernetes.io/component: machine}
  ports:
    - {name: {{ $port }}, port: {{ $api.port }}, targetPort: {{ $port }}, protocol: TCP, appProtocol: tcp}
    {{- if eq $port "http" }}
    - {{ $web }}
    {{- end }}
{{- end }}
{{- end }}
{{- if (.Values.dns).enabled }}
---
# DNS also answers without a quorum, when no machine is ready.
apiVersion: v1
kind: Service
metadata:
  name: dns
  labels: { {{- include "paxos.labels" . }}, app.kubernetes.io/component: client}
spec:
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: paxos, app.kubernetes.io/component: machine}
  ports:
    - {name: dns, port: {{ .Values.dns.port }}, targetPort: dns, protocol: TCP, appProtocol: tcp}
    - {name: dns-udp, port: {{ .Values.dns.port }}, targetPort: dns-udp, protocol: UDP}
{{- end }}
{{- range $i := until (int .Values.machines) }}
{{- range $role, $port := dict "proposer" 3000 "acceptor" 4000 "learner" 5000 "client" 6000 }}
---
# For paxosctl, which asks a node by its id.
apiVersion: v1
kind: Service
metadata:
  name: m-{{ add1 $i }}-{{ $role }}
  labels: { {{- include "paxos.labels" . }}, role: {{ $role }}}
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: m-{{ add1 $i }}}
  ports:
    - {name: http, port: {{ $port }}, protocol: TCP, appProtocol: tcp}
    {{- if eq $role "client" }}
    - {{ $web }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
