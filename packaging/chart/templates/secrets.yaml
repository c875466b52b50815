{{- if include "paxos.enabled" . }}
{{- /* Each Secret is made once. It outlives the release, as the volumes do. */}}
{{- if and .Values.createSecrets (not .Values.renderOnly) }}
{{- $access := include "paxos.access" . | fromJson }}
{{- $namespace := .Release.Namespace }}
{{- $secrets := dict "paxos-gossip-key" ((lookup "v1" "Secret" $namespace "paxos-gossip-key").data |
  default (dict "key" (randBytes 32 | b64enc))) }}
{{- if $access.tls }}
  {{- $ca := genCAWithKey "paxos authority" 3650 (genPrivateKey "ecdsa") }}
  {{- $authority := (lookup "v1" "Secret" $namespace "paxos-authority").data |
    default (dict "ca.crt" (b64enc $ca.Cert) "ca.key" (b64enc $ca.Key)) }}
  {{- $_ := set $secrets "paxos-authority" $authority }}
  {{- with $access.program }}
    {{- $password := dig "data" "password" (randAlphaNum 32 | b64enc) (lookup "v1" "Secret" $namespace "paxos-program") }}
    {{- $_ := set $secrets "paxos-program" (dict "ca.crt" (get $authority "ca.crt") "username" (b64enc .)
      "password" $password) }}
  {{- end }}
{{- end }}
{{- range $name, $data := $secrets }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: { {{- include "paxos.labels" . }}}
  annotations:
    helm.sh/resource-policy: keep
    {{- if eq $name "paxos-authority" }}
    paxos/tls-require: {{ $.Values.tls.require }}
    paxos/insecure: {{ quote $access.insecure }}
    {{- end }}
data: {{ toJson $data }}
{{- end }}
{{- end }}
{{- end }}
