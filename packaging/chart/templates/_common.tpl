{{/* Names are those of k8s/overlays/compact, by which paxosctl finds the nodes. So a namespace holds one release. */}}

{{/* "helm upgrade --reuse-values" lacks the values that an older chart did not have. So these may be missing. */}}
{{- define "paxos.enabled" -}}
{{ if ne (toString .Values.enabled) "false" }}true{{ end }}
{{- end }}

{{- define "paxos.labels" -}}
app.kubernetes.io/name: paxos, app.kubernetes.io/part-of: paxos
{{- end }}

{{/* The pods of paxosctl have another name, so that gossip does not look for them. */}}
{{- define "paxos.toolLabels" -}}
app.kubernetes.io/name: paxosctl, app.kubernetes.io/part-of: paxos
{{- end }}

{{/* The annotations that admission.yaml compares. */}}
{{- define "paxos.fixed" -}}
paxos/machines: {{ quote .Values.machines }}
paxos/tls: {{ quote .Values.tls.enabled }}
paxos/tls-require: {{ quote .Values.tls.require }}
{{- end }}

{{/* The fields of every pod. */}}
{{- define "paxos.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext:
  runAsNonRoot: true
  {{- if ne (toString .Values.uid) "auto" }}
  {{- $uid := .Values.uid | default 65532 | int64 }}
  runAsUser: {{ $uid }}
  runAsGroup: {{ $uid }}
  fsGroup: {{ $uid }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{/* The fields of every container. */}}
{{- define "paxos.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "paxos.toolContainer" -}}
{{ include "paxos.container" . }}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 256Mi}
{{- end }}

{{- define "paxos.claim" -}}
accessModes: [ReadWriteOnce]
resources:
  requests: {storage: {{ .size }}}
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/*
Helm cannot put a node's URI into a certificate. So each pod makes its own in an init container, which alone sees the
authority's key. Takes the root context and the arguments of "paxosctl certs".
*/}}
{{- define "paxos.certificate" -}}
- name: certificate
  {{- include "paxos.toolContainer" (first .) | nindent 2 }}
  command: [paxosctl, certs]
  args: {{ concat (rest .) (list "--dir=/certs" "--if-missing") | toJson }}
  env:
    - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  volumeMounts:
    - {name: tls, mountPath: /certs}
    - {name: authority, mountPath: /certs/ca.crt, subPath: ca.crt, readOnly: true}
    - {name: authority, mountPath: /certs/ca.key, subPath: ca.key, readOnly: true}
{{- end }}

{{- define "paxos.tlsMounts" -}}
- {name: tls, mountPath: /etc/paxos/tls, readOnly: true}
- {name: ca, mountPath: /etc/paxos/ca, readOnly: true}
{{- end }}

{{- define "paxos.tlsVolumes" -}}
- {name: tls, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
- {name: authority, secret: {secretName: paxos-authority, defaultMode: 0440}}
- {name: ca, secret: {secretName: paxos-authority, items: [{key: ca.crt, path: ca.crt}]}}
{{- end }}
