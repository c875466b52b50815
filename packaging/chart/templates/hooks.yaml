{{- if include "paxos.enabled" . }}
{{- /* init changes nothing unless all acceptors and learners answer, and all their disks are empty. */}}
{{- $init := list
  (list "init" "--acceptors=m-1-acceptor:4000,m-2-acceptor:4000,m-3-acceptor:4000" "--timeout=2m")
  (list "get" "helm-test/" "--prefix" "--count" "--timeout=2m") }}
{{- $access := include "paxos.access" . | fromJson }}
{{- $users := ternary (list (list "auth" "enable" "--add-root" "--timeout=2m")) list $access.users }}
{{- $program := list }}
{{- $pod := dict "root" . }}
{{- with $access.program }}
  {{- $prefix := dig "program" "prefix" "" $.Values.users }}
  {{- $program = list (list "user" "add" . (empty $prefix | ternary "--all" (print "--prefix=" $prefix)) "--replace"
    "--new-password-file=/etc/paxos/program/password" "--timeout=2m") }}
  {{- $_ := set $pod "volume" (dict "secret" (dict "secretName" "paxos-program" "defaultMode" 288)) }}
  {{- $_ = set $pod "mountPath" "/etc/paxos/program" }}
{{- end }}
{{- $init = concat $init $program $users }}

{{- if .Values.renderOnly }}
{{- if .Values.initialise }}
---
# A sync cannot tell a new cluster from one that has lost all volumes. So this never runs by itself:
#   kubectl create job paxos-init --from=cronjob/paxos-init
apiVersion: batch/v1
kind: CronJob
metadata:
  name: paxos-init
  labels: { {{- include "paxos.toolLabels" . }}}
spec:
  suspend: true
  schedule: "0 0 31 2 *" # never, even if it is resumed
  jobTemplate:
    spec:
      backoffLimit: 5
      activeDeadlineSeconds: 900
      ttlSecondsAfterFinished: 3600
      template:
        metadata:
          labels: { {{- include "paxos.toolLabels" . }}}
        spec:
          {{- include "paxos.toolPod" (set $pod "commands" $init) | nindent 10 }}
{{- end }}
{{- if $users }}
---
# It tries again until the cluster is initialised or restored.
{{ include "paxos.job" (dict "root" . "name" "enable-users" "backoffLimit" 1000
  "commands" (concat $program $users) "volume" $pod.volume "mountPath" $pod.mountPath) }}
{{- end }}

{{- else }}
{{- /* A rollback is not rendered, so checks.yaml cannot refuse it. Kubernetes replaces the last pod first. */}}
{{- $jobs := dict "pre-rollback" (list (list "explain" (printf "--can-stop=m-%v" .Values.machines))) }}
{{- with concat $program $users }}
  {{- $_ := set $jobs "post-upgrade" . }}
{{- end }}
{{- /* A machine without --insecure is not ready until users are enabled. This upgrade may yet make paxos-program. */}}
{{- $hasSecret := lookup "v1" "Secret" .Release.Namespace "paxos-program" }}
{{- if $access.closes }}
  {{- $_ := set $jobs "pre-upgrade" (concat (empty $hasSecret | ternary (list) $program) $users) }}
{{- end }}
{{- if .Values.initialise }}
  {{- $_ := set $jobs "post-install" $init }}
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
    {{- if eq $hook "post-install" }}
    # Argo CD would run it at every sync. It needs the value renderOnly.
    argocd.argoproj.io/hook: Skip
    {{- end }}
spec:
  backoffLimit: {{ eq $hook "pre-rollback" | ternary 0 5 }}
  # Helm does not remove a failed hook. It must not live on, and initialise a later installation.
  activeDeadlineSeconds: 900
  template:
    metadata:
      labels: { {{- include "paxos.toolLabels" . }}}
    spec:
      {{- $hookPod := and (eq $hook "pre-upgrade") (empty $hasSecret) | ternary (dict "root" $) $pod }}
      {{- include "paxos.toolPod" (set $hookPod "commands" $commands) | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
