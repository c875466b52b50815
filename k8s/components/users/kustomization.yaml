# The store needs users. A new cluster enables them itself. In an existing one, scripts/run.sh reads this annotation,
# adds the user root, and enables users; until then the deploy script keeps PAXOS_INSECURE on. It needs TLS, because
# root has no password: an operator's certificate stands for it.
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
          paxos/users: required
      data:
        PAXOS_INSECURE: "false"
