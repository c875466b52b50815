{{- if include "paxos.enabled" . }}
{{- /* k8s/components/archive explains these fields. An upgrade with --reuse-values may lack these values. */}}
{{- with .Values.archive }}
{{- if .enabled }}
{{- $secret := required "archive.enabled needs archive.bucketSecret: see docs/operate/archive.md" .bucketSecret }}
{{- $command := concat (list "backup" "--to" "$(BACKUP_TO)" "--follow") (include "paxos.backupFlags" . | fromJsonArray) }}
{{- with .every }}
  {{- $command = concat $command (list "--every" .) }}
{{- end }}
{{- with .keepFor }}
  {{- $command = concat $command (list "--keep-for" .) }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: archive
  labels: { {{- include "paxos.toolLabels" . }}}
spec:
  replicas: 1
  selector: {matchLabels: {app: archive}}
  template:
    metadata:
      labels: {app: archive, {{ include "paxos.toolLabels" . }}}
      # Each upgrade starts a new pod. The old one's certificate is worthless if the upgrade has replaced the authority.
      annotations: {paxos/revision: {{ quote $.Release.Revision }}}
    spec:
      {{- include "paxos.toolPod" (dict "root" $ "secret" $secret "lasting" true "commands" (list $command)) | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
