# Scrape configuration for a Prometheus without the operator. It is a file for
# scrape_config_files, or its one entry goes under scrape_configs:
#
#   kubectl get configmap paxos-prometheus -n paxos -o jsonpath='{.data.scrape\.yaml}'
#
# Prometheus needs a service account that may get, list and watch pods in the
# namespace paxos, and must run in the namespace monitoring (network-policy.yaml).
scrape_configs:
  - job_name: paxos
    metrics_path: /metrics
    scrape_interval: 5s
    scrape_timeout: 4s
    # The nodes say themselves which node and role they are; what is said of the
    # process (go_…, process_…) gets the same labels from the pod.
    honor_labels: true
    # For components/tls-only. No certificate names a pod's address, and a scrape carries no
    # secret. To verify the nodes, give ca_file and server_name: localhost instead.
    tls_config:
      insecure_skip_verify: true
    kubernetes_sd_configs:
      - role: pod
        namespaces:
          names: [paxos]
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_name]
        action: keep
        regex: paxos
      - source_labels: [__meta_kubernetes_pod_container_port_name]
        action: keep
        regex: http
      - source_labels: [__meta_kubernetes_pod_phase]
        action: drop
        regex: Succeeded|Failed
      - source_labels: [__meta_kubernetes_pod_label_app]
        target_label: node
      - source_labels: [__meta_kubernetes_pod_label_role]
        target_label: role
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
      - source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scheme]
        regex: (https)
        target_label: __scheme__
