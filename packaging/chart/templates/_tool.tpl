{{/*
The spec of a pod that runs paxosctl as an operator. Takes a dict:
  root      the root context
  commands  lists of arguments, which run one after the other
  volume    optional: the source of a volume, and in mountPath where it goes
  secret    optional: a Secret with further variables
*/}}
{{- define "paxos.toolPod" -}}
{{ include "paxos.pod" .root }}
restartPolicy: Never
initContainers:
  {{- if .root.Values.tls.enabled }}
  {{- include "paxos.certificate" (list .root "operator" "chart" "--days=1") | nindent 2 }}
  {{- end }}
  {{- range initial .commands }}
  {{- include "paxos.toolCommand" (set $ "args" .) | nindent 2 }}
  {{- end }}
containers:
  {{- include "paxos.toolCommand" (set $ "args" (last .commands)) | nindent 2 }}
volumes:
  {{- if .root.Values.tls.enabled }}
  {{- include "paxos.tlsVolumes" . | nindent 2 }}
  {{- end }}
  {{- with .volume }}
  - {{ set . "name" "files" | toJson }}
  {{- end }}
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
    - {name: PAXOS_ENDPOINTS, value: "client:6000"}
    - {name: GOMEMLIMIT, value: 220MiB}
    {{- if .root.Values.tls.enabled }}
    - {name: PAXOS_TLS_CA, value: /etc/paxos/ca/ca.crt}
    - {name: PAXOS_TLS_CERT, value: /etc/paxos/tls/operator.chart.crt}
    - {name: PAXOS_TLS_KEY, value: /etc/paxos/tls/operator.chart.key}
    {{- end }}
  volumeMounts:
    {{- if .root.Values.tls.enabled }}
    {{- include "paxos.tlsMounts" . | nindent 4 }}
    {{- end }}
    {{- with .mountPath }}
    - {name: files, mountPath: {{ . }}}
    {{- end }}
{{- end }}
