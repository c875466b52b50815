{{- if include "paxos.enabled" . }}
{{- /* The rules and the dashboard are copies from k8s/components/monitoring: change them there. */}}
{{- if .Values.monitoring.enabled }}
{{- $labels := merge (printf "{%s}" (include "paxos.labels" .) | fromYaml) .Values.monitoring.labels | toJson }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: paxos
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: paxos}
  podTargetLabels: [role]
  podMetricsEndpoints:
    - port: http
      path: /machine/metrics
      interval: 5s
      scrapeTimeout: 4s
      honorLabels: true
      relabelings: [{sourceLabels: [__meta_kubernetes_pod_name], targetLabel: node}]
      {{- if .Values.tls.enabled }}
      scheme: https
      tlsConfig: {serverName: localhost, ca: {secret: {name: paxos-authority, key: ca.crt}}}
      {{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: paxos
  labels: {{ $labels }}
spec:
  {{- .Files.Get "files/rules.yaml"
    | replace `namespace="paxos"` (printf "namespace=%q" .Release.Namespace)
    | replace `"learner.+"` `"data-m-.+"` | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: paxos-dashboard
  labels: { {{- include "paxos.labels" . }}, grafana_dashboard: "1"}
data:
  paxos.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}
{{- end }}
