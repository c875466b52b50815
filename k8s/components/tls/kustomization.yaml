# TLS between nodes, with certificates that cert-manager makes and renews. The deploy script
# makes none then. It needs cert-manager in the cluster. A further node needs a further
# Certificate: in your overlay, or copied by the script's --add.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - authority.yaml
  - certificates.yaml
patches:
  # components/tls-only asks for more, in whichever order the two are named.
  - target: {kind: ConfigMap, name: ^paxos-config$, annotationSelector: paxos/tls!=only}
    patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: paxos-config
        namespace: paxos
      data:
        PAXOS_TLS_CERT: /etc/paxos/tls/tls.crt
        PAXOS_TLS_KEY: /etc/paxos/tls/tls.key
        PAXOS_TLS_CA: /etc/paxos/tls/ca.crt
        PAXOS_TLS_REQUIRE: nodes
  # A pod waits until its certificate is issued.
  - target: {kind: Deployment, labelSelector: role}
    patch: |-
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: each
      spec:
        template:
          spec:
            volumes:
              - name: tls
                secret:
                  optional: false
