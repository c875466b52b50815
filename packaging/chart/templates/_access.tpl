{{/*
Who may use the cluster, as a dict in JSON. "auto" closes a new cluster, and keeps the mode of an existing one.
  tls       whether the machines have certificates
  insecure  the value of PAXOS_INSECURE
  anyHost   whether the header Host may have any name, as it always could in this release
  users     whether a hook enables users; a cluster that was made closed does that itself
  closes    whether this upgrade takes an open cluster's --insecure away, so that users must be enabled before it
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

  {{- $authority := lookup "v1" "Secret" $namespace "paxos-authority" }}
  {{- $hadProgram := dig "metadata" "annotations" "paxos/program" "" $configMap }}

  {{- $tls := eq (toString .Values.tls.enabled) "true" }}
  {{- if eq (toString .Values.tls.enabled) "auto" }}
    {{- /* Uninstalling keeps the claims and the Secrets. So does undoing the first step to TLS. */}}
    {{- $kept := and (empty $config) $authority
      (ne (dig "metadata" "annotations" "paxos/tls-require" "" $authority) "none") }}
    {{- $tls = not (empty (or $isNew $config.PAXOS_TLS_CERT $kept)) }}
  {{- end }}

  {{- $users := toString .Values.users.enabled }}
  {{- $asksOpen := or (eq $users "false") (eq (toString .Values.tls.enabled) "false") }}
  {{- $was := $config.PAXOS_INSECURE | default "" }}
  {{- /*
  A release without PAXOS_INSECURE is older than closed clusters, and so is open. The exception is a closed cluster that
  was installed again: it has the user for programs, and an authority that is older than its ConfigMap.
  */}}
  {{- $isReinstalled := and $hadProgram $authority
    (lt $authority.metadata.creationTimestamp $configMap.metadata.creationTimestamp) }}
  {{- $isOlder := and $config (not $was) (not $isReinstalled) | empty | not }}
  {{- $wasOpen := or $isOlder (eq $was "true") }}
  {{- $lacksTLS := and (not $isNew) (or (not $tls) (eq .Values.tls.require "none")) }}
  {{- /* Installing again cannot close a cluster, because no machine runs at which users could be enabled first. */}}
  {{- $keptOpen := and (not $isNew) (empty $config)
    (eq (dig "metadata" "annotations" "paxos/insecure" "" $authority) "true") }}
  {{- $isOpen := or $keptOpen (and (ne $users "true") (or $asksOpen $lacksTLS $wasOpen)) }}
  {{- /* --insecure turns on the check of the header Host, which the callers of an older release never had to pass. */}}
  {{- $anyHost := and $isOpen (or $isOlder (eq ($config.PAXOS_HOSTS | default "") "*")) }}
  {{- $closes := and $wasOpen (not $isOpen) }}

  {{- /* An existing cluster gets the Secret only when it moves to TLS, or has had it. */}}
  {{- $begins := or $isNew (and $config (not $config.PAXOS_TLS_CERT)) $hadProgram }}
  {{- $hasSecret := or .Values.renderOnly (and $begins .Values.createSecrets)
    (lookup "v1" "Secret" $namespace "paxos-program") }}
  {{- $program := and $tls (ne $users "false") $hasSecret (dig "program" "name" "program" .Values.users) }}

  {{- $_ := set .Values "_access" (dict "tls" $tls "insecure" (ternary "true" "false" $isOpen) "anyHost" $anyHost
    "users" (eq $users "true") "closes" $closes "isNew" $isNew "program" ($program | default "")) }}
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
