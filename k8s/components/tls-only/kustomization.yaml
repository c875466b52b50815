# Nobody is answered without TLS: neither users, nor probes, nor Prometheus. The deploy
# script makes the certificates, or components/tls does.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: paxos-config
        namespace: paxos
        annotations:
          paxos/tls: only
      data:
        PAXOS_TLS_CERT: /etc/paxos/tls/tls.crt
        PAXOS_TLS_KEY: /etc/paxos/tls/tls.key
        PAXOS_TLS_CA: /etc/paxos/tls/ca.crt
        PAXOS_TLS_REQUIRE: all
        PAXOS_ETCD_ADVERTISE: https://etcd.paxos.svc:2379
  - target: {kind: Deployment, labelSelector: role}
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/startupProbe/httpGet/scheme, value: HTTPS}
      - {op: add, path: /spec/template/spec/containers/0/livenessProbe/httpGet/scheme, value: HTTPS}
      - {op: add, path: /spec/template/spec/containers/0/readinessProbe/httpGet/scheme, value: HTTPS}
  - target: {kind: Deployment, labelSelector: role}
    patch: |-
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: each
      spec:
        template:
          metadata:
            annotations:
              prometheus.io/scheme: https
