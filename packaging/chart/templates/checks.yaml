{{- if include "paxos.enabled" . }}
{{- /* Refusals. This file renders nothing. Under "helm template", lookup finds nothing: see admission.yaml. */}}
{{- $access := include "paxos.access" . | fromJson }}
{{- $isAuto := has "auto" (list (toString .Values.tls.enabled) (toString .Values.users.enabled)) }}
{{- $tlsForNodes := and $access.tls (ne .Values.tls.require "none") }}
{{- if and .Values.renderOnly $isAuto }}
  {{- fail (cat "renderOnly cannot see whether the cluster has TLS and users: set tls.enabled and users.enabled,"
    "both to true for a new cluster, and as they were for an existing one (false if you never set them)") }}
{{- else if and $access.users (not $tlsForNodes) }}
  {{- fail "users.enabled needs tls.enabled, and tls.require nodes or all: without TLS anybody can pose as a node" }}
{{- else if eq (dig "program" "name" "" .Values.users) "root" }}
  {{- fail "users.program.name cannot be root, which may change users and members: choose another name" }}
{{- else if and $access.isNew (not $tlsForNodes) (ne $access.insecure "true") }}
  {{- fail "tls.require=none would leave a new cluster open: omit it, or set users.enabled=false" }}
{{- end }}

{{- $backup := .Values.backup | default dict }}
{{- $archive := .Values.archive | default dict }}
{{- if and $backup.enabled $archive.enabled $archive.bucketSecret
  (eq $archive.bucketSecret ($backup.bucketSecret | default ""))
  (ne (empty $backup.encryptTo) (empty $archive.encryptTo)) }}
  {{- fail (cat "backup and archive share a place, where the one that does not encrypt would be refused:"
    "set both backup.encryptTo and archive.encryptTo, or give each its own bucketSecret") }}
{{- end }}

{{- $own := "^PAXOS_(TLS_.*|GOSSIP_.*|.*_LISTEN|MACHINES?|ACCEPTORS|LEARNERS|CLUSTER_NAME|ADDRESS|BIND|.*DATA|ROLES)$" }}
{{- range keys .Values.settings }}
  {{- if regexMatch $own . }}
    {{- fail (printf "settings.%s is set by the chart: see helm show values" .) }}
  {{- end }}
{{- end }}

{{- with lookup "v1" "ConfigMap" .Release.Namespace "paxos-config" }}
  {{- $was := empty .data.PAXOS_TLS_CERT | ternary "off" .data.PAXOS_TLS_REQUIRE }}
  {{- $is := $access.tls | ternary $.Values.tls.require "off" }}
  {{- if and (eq $is "off") (ne $was "off") }}
    {{- fail "an upgrade cannot turn tls.enabled off: omit it, or undo its first step with helm rollback" }}
  {{- else if and (eq $is "none") (has $was (list "nodes" "all")) }}
    {{- fail "tls.require=none is only for the first step to TLS: the running machines require more" }}
  {{- else if has (print $was "/" $is) (list "off/nodes" "off/all" "none/all") }}
    {{- fail (cat "a running cluster moves to TLS in three upgrades, or old and new machines would not hear each other:"
      "set tls.enabled=true with tls.require=none, then nodes, then all; it is now at" $was) }}
  {{- end }}
{{- end }}

{{- $machines := int .Values.machines }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "m" }}
  {{- $had := dig "metadata" "annotations" "paxos/machines" "0" . | int }}
  {{- $ready := dig "status" "readyReplicas" 0 . | int }}
  {{- if ne $had $machines }}
    {{- fail (printf "the cluster has %d machines, which an upgrade cannot change: set machines=%d" $had $had) }}
  {{- else if and (lt $ready $machines) (not $.Values.upgradeWhileUnready) }}
    {{- fail (cat "only" $ready "of" $machines "machines are ready, so an upgrade could take the quorum away:"
      "bring the others back, undo a broken upgrade with helm rollback, or set upgradeWhileUnready=true") }}
  {{- end }}
  {{- $hadTLS := dig "data" "PAXOS_TLS_CERT" "" (lookup "v1" "ConfigMap" $.Release.Namespace "paxos-config") }}
  {{- range list "paxos-gossip-key" (empty $hadTLS | ternary "" "paxos-authority") | compact }}
    {{- if not (lookup "v1" "Secret" $.Release.Namespace .) }}
      {{- fail (printf "the Secret %s is missing, and the running machines would refuse a new one: put it back" .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* With the wrong number, the disruption budget would count machines that do not vote, or miss some that do. */}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
  {{- $had := dig "metadata" "annotations" "paxos/machines" $machines . | int }}
  {{- if ne $had $machines }}
    {{- fail (printf "the volume %s belongs to %d machines: set machines=%d" .metadata.name $had $had) }}
  {{- end }}
{{- end }}
{{- end }}
