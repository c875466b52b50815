{{- if include "paxos.enabled" . }}
{{- /* files/config.yaml is a copy of k8s/base/config.yaml: change it there. */}}
{{- $data := omit (.Files.Get "files/config.yaml" | fromYaml).data "PAXOS_ACCEPTORS" "PAXOS_LEARNERS" }}
{{- $access := include "paxos.access" . | fromJson }}
{{- $machines := list }}
{{- range $i := until (int .Values.machines) }}
  {{- $machines = append $machines (printf "m-%d=m-%[1]d.paxos-gossip:6000" (add1 $i)) }}
{{- end }}
{{- $scheme := include "paxos.scheme" . }}
{{- $_ := set $data "PAXOS_MACHINES" (join "," $machines) }}
{{- $_ = set $data "PAXOS_HEARTBEAT" "100ms" }}
{{- $_ = set $data "PAXOS_ETCD_ADVERTISE" (printf "%s://etcd.%s.svc:%v" $scheme .Release.Namespace .Values.etcd.port) }}
{{- $_ = set $data "PAXOS_INSECURE" $access.insecure }}
{{- if $access.tls }}
  {{- $_ = set $data "PAXOS_HOSTS" (join "," .Values.tls.hosts) }}
  {{- /* Each pod overrides the certificate with its own. paxosctl reads here that the cluster has TLS. */}}
  {{- $_ = set $data "PAXOS_TLS_CERT" "/etc/paxos/tls/POD.crt" }}
  {{- $_ = set $data "PAXOS_TLS_CA" "/etc/paxos/ca/ca.crt" }}
  {{- $_ = set $data "PAXOS_TLS_REQUIRE" .Values.tls.require }}
{{- end }}
{{- if $access.anyHost }}
  {{- $_ = set $data "PAXOS_HOSTS" "*" }}
{{- end }}
{{- range $name, $value := .Values.settings }}
  {{- $_ = set $data $name $value }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: paxos-config
  labels: { {{- include "paxos.labels" . }}}
  {{- if .Values.renderOnly }}
  annotations:
    {{- include "paxos.fixed" . | nindent 4 }}
  {{- else if $access.program }}
  annotations: {paxos/program: "true"}
  {{- end }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
