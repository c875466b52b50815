# Three machines in place of ten nodes (docs/operate/machines.md): one StatefulSet, whose pods m-1 to m-3 each run all
# four roles. For a new cluster. It keeps the namespace, the settings and the common Services of the base.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - statefulset.yaml
  - disruption.yaml
  - network-policy.yaml
  - services.yaml
patches:
  - target: {labelSelector: app}
    path: delete.yaml
  - target: {kind: PodDisruptionBudget, name: (acceptors|proposers|learners|clients)}
    path: delete.yaml
  - target: {kind: NetworkPolicy, name: (acceptor|proposer|learner|client|gossip)}
    path: delete.yaml
  - target: {kind: ValidatingAdmissionPolicy.*}
    path: delete.yaml
  - target: {kind: NetworkPolicy, name: dns}
    patch: |-
      - {op: replace, path: /spec/podSelector, value: {matchLabels: {role: machine}}}
  - target: {kind: Service, name: client}
    patch: |-
      - {op: replace, path: /spec/selector/app.kubernetes.io~1component, value: machine}
  - target: {kind: ConfigMap, name: paxos-config}
    patch: |-
      - {op: remove, path: /data/PAXOS_ACCEPTORS}
      - {op: remove, path: /data/PAXOS_LEARNERS}
      - {op: replace, path: /data/PAXOS_HEARTBEAT, value: 100ms}
      - op: add
        path: /data/PAXOS_MACHINES
        value: m-1=m-1.paxos-gossip:6000,m-2=m-2.paxos-gossip:6000,m-3=m-3.paxos-gossip:6000
