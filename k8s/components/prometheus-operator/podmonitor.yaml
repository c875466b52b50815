# What components/monitoring/scrape.yaml says to a Prometheus without the operator.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: paxos
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: paxos
  podTargetLabels: [role]
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: 5s
      scrapeTimeout: 4s
      honorLabels: true
      tlsConfig:
        insecureSkipVerify: true
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_label_app]
          targetLabel: node
        - sourceLabels: [__meta_kubernetes_pod_annotation_prometheus_io_scheme]
          regex: (https)
          targetLabel: __scheme__
