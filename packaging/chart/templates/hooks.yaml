{{- /* A rollback is not rendered, so checks.yaml cannot refuse it. Kubernetes replaces the last pod first. */}}
{{- $jobs := dict "pre-rollback" (list (list "explain" (printf "--can-stop=m-%v" .Values.machines))) }}
{{- $users := list }}
{{- if .Values.users.enabled }}
  {{- $users = list (list "auth" "enable" "--add-root" "--timeout=2m") }}
  {{- $_ := set $jobs "post-upgrade" $users }}
{{- end }}
{{- if .Values.initialise }}
  {{- /* init changes nothing unless all acceptors and learners answer, and all their disks are empty. */}}
  {{- $init := list "init" "--acceptors=m-1-acceptor:4000,m-2-acceptor:4000,m-3-acceptor:4000" "--timeout=2m" }}
  {{- $read := list "get" "helm-test/" "--prefix" "--count" "--timeout=2m" }}
  {{- $_ := set $jobs "post-install" (concat (list $init $read) $users) }}
{{- end }}
{{- range $hook, $commands := $jobs }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: paxos-{{ $hook }}
  labels: { {{- include "paxos.toolLabels" . }}}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: {{ eq $hook "pre-rollback" | ternary 0 5 }}
  # Helm does not remove a failed hook. It must not live on, and initialise a later installation.
  activeDeadlineSeconds: 900
  template:
    metadata:
      labels: { {{- include "paxos.toolLabels" . }}}
    spec:
      {{- include "paxos.toolPod" (dict "root" $ "commands" $commands) | nindent 6 }}
{{- end }}
