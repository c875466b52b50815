# Consul's KV API at every client service, behind the Service consul:8500.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
patches:
  - target: {kind: Deployment, labelSelector: role=client}
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/ports/-
        value: {name: consul, containerPort: 8500, protocol: TCP}
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: PAXOS_CONSUL_LISTEN, value: "0.0.0.0:8500"}
  # No policy of its own, which would let in those whom an overlay keeps from the REST port.
  - target: {kind: NetworkPolicy, name: ^client$}
    patch: |-
      - {op: add, path: /spec/ingress/0/ports/-, value: {port: consul, protocol: TCP}}
