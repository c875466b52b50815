# Five acceptors, three of which are a quorum: two may fail. For a new network:
# one that runs grows by the deploy script's --add, and paxosctl member add.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - ../../base/nodes/acceptor4
  - ../../base/nodes/acceptor5
components:
  - ../../components/nodeports
patches:
  - patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: paxos-config
        namespace: paxos
      data:
        PAXOS_ACCEPTORS: acceptor1,acceptor2,acceptor3,acceptor4,acceptor5
  - patch: |-
      apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata:
        name: acceptors
        namespace: paxos
      spec:
        minAvailable: 3
