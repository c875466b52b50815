{{/*
Who may use the cluster, as a dict in JSON. "auto" closes a new cluster, and keeps the mode of an existing one.
  tls       whether the machines have certificates
  insecure  the value of PAXOS_INSECURE, or "" in a release that never had it
  users     whether a hook enables users; a cluster that was made closed does that itself
  program   the user in the Secret paxos-program, or ""
  isNew     whether there is neither a ConfigMap nor a claim
*/}}
{{- define "paxos.access" -}}
{{- if not (hasKey .Values "_access") }}
  {{- $namespace := .Release.Namespace }}
  {{- $configMap := lookup "v1" "ConfigMap" $namespace "paxos-config" }}
  {{- $config := $configMap.data | default dict }}
  {{- $isNew := empty $config }}
  {{- range (lookup "v1" "PersistentVolumeClaim" $namespace "").items }}
    {{- $isNew = and $isNew (ne (dig "metadata" "labels" "role" "" .) "machine") }}
  {{- end }}

  {{- $tls := eq (toString .Values.tls.enabled) "true" }}
  {{- if eq (toString .Values.tls.enabled) "auto" }}
    {{- /* Uninstalling keeps the claims and the Secrets. So does undoing the first step to TLS. */}}
    {{- $authority := lookup "v1" "Secret" $namespace "paxos-authority" }}
    {{- $kept := and (empty $config) $authority
      (ne (dig "metadata" "annotations" "paxos/tls-require" "" $authority) "none") }}
    {{- $tls = not (empty (or $isNew $config.PAXOS_TLS_CERT $kept)) }}
  {{- end }}

  {{- $users := toString .Values.users.enabled }}
  {{- $asksOpen := or (eq $users "false") (eq (toString .Values.tls.enabled) "false") }}
  {{- $insecure := $config.PAXOS_INSECURE | default (ternary "false" "" $isNew) }}
  {{- if eq $users "true" }}
    {{- $insecure = "false" }}
  {{- else if and $asksOpen (or (empty $config) $insecure) }}
    {{- $insecure = "true" }}
  {{- end }}

  {{- /* An existing cluster gets the Secret only when it moves to TLS, or has had it. */}}
  {{- $begins := or $isNew (and $config (not $config.PAXOS_TLS_CERT))
    (dig "metadata" "annotations" "paxos/program" "" $configMap) }}
  {{- $hasSecret := or .Values.renderOnly (and $begins .Values.createSecrets)
    (lookup "v1" "Secret" $namespace "paxos-program") }}
  {{- $program := and $tls (ne $users "false") $hasSecret (dig "program" "name" "program" .Values.users) }}

  {{- $_ := set .Values "_access" (dict "tls" $tls "insecure" $insecure "users" (eq $users "true") "isNew" $isNew
    "program" ($program | default "")) }}
{{- end }}
{{- toJson .Values._access }}
{{- end }}

{{/* "true" if the machines have certificates, and otherwise "". */}}
{{- define "paxos.tls" -}}
{{ if (include "paxos.access" . | fromJson).tls }}true{{ end }}
{{- end }}

{{/* The scheme that programs are told. While a cluster moves to TLS, some machines have none. */}}
{{- define "paxos.scheme" -}}
{{ if and (include "paxos.tls" .) (ne .Values.tls.require "none") }}https{{ else }}http{{ end }}
{{- end }}
