{{- if and (include "paxos.enabled" .) (include "paxos.hasServiceAccount" (.Values.bucket | default dict)) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: paxos-backup
  labels: { {{- include "paxos.toolLabels" . }}}
  annotations: {{ toJson (.Values.bucket.serviceAccount.annotations | default dict) }}
automountServiceAccountToken: false
{{- end }}
