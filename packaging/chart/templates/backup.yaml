{{- if include "paxos.enabled" . }}
{{- /* k8s/components/backup explains these fields. */}}
{{- with .Values.backup }}
{{- if .enabled }}
{{- $to := "/backups/paxos" }}
{{- $pod := dict "mountPath" "/backups" "volume" (dict "persistentVolumeClaim" (dict "claimName" "backups")) }}
{{- if .bucketSecret }}
  {{- $to = "$(BACKUP_TO)" }}
  {{- $pod = dict "secret" .bucketSecret }}
{{- end }}
{{- $_ := set $pod "root" $ }}
{{- $_ = set $pod "commands" (list (concat (list "backup" "--to" $to "--keep" (int .keep | toString))
  (include "paxos.backupFlags" . | fromJsonArray))) }}
{{- /* By default, the largest store that the machines' volumes hold may be copied and read back at 10 MB/s, or at rate. */}}
{{- $size := $.Values.storage.size | default "20Gi" }}
{{- $megabytes := mul (regexFind "[0-9]+" $size) (get (dict "M" 1 "G" 1074 "T" 1099512) (regexFind "[MGT]" $size)) }}
{{- $deadline := .deadlineSeconds | default (max 3300 (div (mul 2 $megabytes) (mul 3 (min 10 (.rate | default 10))))) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: backup
  labels: { {{- include "paxos.toolLabels" . }}}
spec:
  schedule: {{ quote .schedule }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 1200
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      backoffLimit: 3
      podFailurePolicy:
        rules: [{action: FailJob, onExitCodes: {operator: In, values: [1]}}]
      activeDeadlineSeconds: {{ int64 $deadline }}
      template:
        metadata:
          labels: { {{- include "paxos.toolLabels" . }}}
        spec:
          {{- include "paxos.toolPod" $pod | nindent 10 }}
{{- if not .bucketSecret }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: backups
  labels: { {{- include "paxos.toolLabels" . }}}
  annotations: {helm.sh/resource-policy: keep}
spec:
  {{- include "paxos.claim" .storage | nindent 2 }}
{{- if ne (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace "backups" | dig "status" "phase" "") "Bound" }}
---
# Many volumes are made only for their first pod. Without this one, "helm --wait" would wait for the first backup.
{{- $_ = set $pod "commands" (list (list "help")) }}
{{ include "paxos.job" (merge (dict "name" "bind-backups" "backoffLimit" 6) $pod) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
