{{/*
The spec of a pod that runs paxosctl as an operator. Takes a dict:
  root      the root context
  commands  lists of arguments, which run one after the other
  volume    optional: the source of a volume, and in mountPath where it goes
  secret    optional: a Secret with a bucket's variables; the values of bucket then apply
  lasting   optional: true if the command is to run for ever
*/}}
{{- define "paxos.toolPod" -}}
{{ include "paxos.pod" .root }}
{{- $_ := set $ "bucket" (ternary (.root.Values.bucket | default dict) dict (not (empty .secret))) }}
{{- if include "paxos.hasServiceAccount" .bucket }}
serviceAccountName: paxos-backup
{{- end }}
restartPolicy: {{ if .lasting }}Always{{ else }}Never{{ end }}
initContainers:
  {{- if include "paxos.tls" .root }}
  {{- include "paxos.certificate" (list .root "operator" "chart" (ternary "--days=3650" "--days=1" (not (empty .lasting)))) | nindent 2 }}
  {{- end }}
  {{- range initial .commands }}
  {{- include "paxos.toolCommand" (set $ "args" .) | nindent 2 }}
  {{- end }}
containers:
  {{- include "paxos.toolCommand" (set $ "args" (last .commands)) | nindent 2 }}
volumes:
  {{- if include "paxos.tls" .root }}
  {{- include "paxos.tlsVolumes" . | nindent 2 }}
  {{- end }}
  {{- with .volume }}
  - {{ set . "name" "files" | toJson }}
  {{- end }}
  {{- with .bucket.caSecret }}
  - {name: bucket-ca, secret: {secretName: {{ quote . }}}}
  {{- end }}
  {{- range .bucket.volumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* Takes .Values.bucket. */}}
{{- define "paxos.hasServiceAccount" -}}
{{ with .serviceAccount }}{{ if or .create .annotations }}true{{ end }}{{ end }}
{{- end }}

{{/*
A Job that is not a hook. Takes the dict of paxos.toolPod, with name and backoffLimit. The pod of a Job cannot change,
so another pod, or another revision, gets another name.
*/}}
{{- define "paxos.job" -}}
{{- $pod := include "paxos.toolPod" . -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .name }}-{{ print .root.Release.Revision $pod | sha256sum | trunc 10 }}
  labels: { {{- include "paxos.toolLabels" . }}}
spec:
  backoffLimit: {{ .backoffLimit }}
  template:
    metadata:
      labels: { {{- include "paxos.toolLabels" . }}}
    spec:
      {{- $pod | nindent 6 }}
{{- end }}

{{- define "paxos.toolCommand" -}}
- name: {{ first .args }}
  {{- include "paxos.toolContainer" .root | nindent 2 }}
  command: [paxosctl]
  args: {{ toJson .args }}
  {{- with .secret }}
  envFrom: [{secretRef: {name: {{ quote . }}}}]
  {{- end }}
  env:
    {{- /* Without a quorum no pod is ready, and the Service "client" leads nowhere. */}}
    {{- $endpoints := list "client:6000" }}
    {{- range until (int .root.Values.machines) }}
      {{- $endpoints = append $endpoints (printf "m-%d-client:6000" (add1 .)) }}
    {{- end }}
    - {name: PAXOS_ENDPOINTS, value: {{ join "," $endpoints | quote }}}
    - {name: GOMEMLIMIT, value: 220MiB}
    {{- if .bucket.caSecret }}
    - {name: AWS_CA_BUNDLE, value: /etc/paxos/bucket/ca.crt}
    {{- end }}
    {{- if include "paxos.tls" .root }}
    - {name: PAXOS_TLS_CA, value: /etc/paxos/ca/ca.crt}
    - {name: PAXOS_TLS_CERT, value: /etc/paxos/tls/operator.chart.crt}
    - {name: PAXOS_TLS_KEY, value: /etc/paxos/tls/operator.chart.key}
    {{- end }}
  volumeMounts:
    {{- if include "paxos.tls" .root }}
    {{- include "paxos.tlsMounts" . | nindent 4 }}
    {{- end }}
    {{- with .mountPath }}
    - {name: files, mountPath: {{ . }}}
    {{- end }}
    {{- if .bucket.caSecret }}
    - {name: bucket-ca, mountPath: /etc/paxos/bucket, readOnly: true}
    {{- end }}
    {{- range .bucket.volumeMounts }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{/* The flags of paxosctl backup, as a list in JSON. Takes .Values.backup or .Values.archive. */}}
{{- define "paxos.backupFlags" -}}
{{- $flags := list }}
{{- with .rate }}{{ $flags = append $flags (printf "--rate=%d" (int .)) }}{{ end }}
{{- range .encryptTo }}{{ $flags = append $flags (print "--encrypt-to=" .) }}{{ end }}
{{- toJson $flags }}
{{- end }}
