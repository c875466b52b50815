# Prometheus' job for three machines. Copy it, enter the machines' names and addresses, and name the copy in
# scrape_config_files. rules.yaml and dashboard.json need these labels. For each further cluster, add its machines with
# another value of "cluster".
scrape_configs:
  - job_name: paxos
    scrape_interval: 5s
    metrics_path: /machine/metrics
    # The nodes of a machine label their own metrics. The labels node and role below are for those of the process.
    honor_labels: true
    # Without TLS, remove these two lines. ca.crt is from the directory that "paxosctl certs cluster" wrote.
    scheme: https
    tls_config: {ca_file: /etc/prometheus/paxos/ca.crt}
    static_configs:
      - targets: ["10.0.0.1:6001"]
        labels: {node: m1, cluster: main, namespace: paxos, role: machine}
      - targets: ["10.0.0.2:6001"]
        labels: {node: m2, cluster: main, namespace: paxos, role: machine}
      - targets: ["10.0.0.3:6001"]
        labels: {node: m3, cluster: main, namespace: paxos, role: machine}
