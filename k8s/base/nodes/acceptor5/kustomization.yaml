apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../acceptor
namespace: paxos
nameSuffix: "5"
labels:
  # The node's id: its own setting, and the only thing that its Service selects.
  - pairs:
      app: acceptor5
    includeSelectors: true
  - pairs:
      app.kubernetes.io/name: paxos
      app.kubernetes.io/part-of: paxos
      app.kubernetes.io/instance: acceptor5
    includeTemplates: true
patches:
  # Its own key, and no other node's. A cluster without TLS has no such Secret.
  - target: {kind: Deployment}
    patch: |-
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: tls, secret: {secretName: paxos-tls-acceptor5, optional: true, defaultMode: 0440}}
