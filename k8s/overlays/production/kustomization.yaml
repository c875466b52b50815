# For several machines: no two nodes of a role on one machine, zones used evenly,
# disks that one pod alone can have, and room. Before it is applied:
#
#   - storage.yaml: the name of a storage class with synchronous local or
#     replicated block storage, WaitForFirstConsumer, and Retain;
#   - images: where the image is pulled from, by a tag that is never used again,
#     or by its digest;
#   - below, the patch of the NetworkPolicy operators: the API server's addresses
#     (components/operators/network-policy.yaml says which);
#   - the Secrets with the gossip key and the certificates, which the deploy script
#     makes (docs/operate/security.md#on-kubernetes).
#
# Everybody needs TLS. scripts/run.sh initialises the network, which needs users from the start.
#
# It needs Kubernetes 1.31, and a new network: volumes keep the class and the
# access mode that they were claimed with.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
components:
  - ../../components/monitoring
  - ../../components/operators
  - ../../components/tls-only
  - ../../components/users
images:
  - name: paxos
    newName: registry.example/paxos
    newTag: "1"
patches:
  - path: storage.yaml
    target:
      kind: PersistentVolumeClaim
  - path: placement.yaml
    target:
      kind: Deployment
  - path: acceptors.yaml
    target:
      kind: Deployment
      labelSelector: role=acceptor
  - path: learners.yaml
    target:
      kind: Deployment
      labelSelector: role=learner
  # Nobody's address. Put the API server's here, each as a /32 (or /128), and no more.
  - target: {kind: NetworkPolicy, name: ^operators$}
    patch: |-
      - op: replace
        path: /spec/ingress/0/from
        value:
          - ipBlock: {cidr: 192.0.2.0/24}
  - patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: paxos-config
        namespace: paxos
      data:
        PAXOS_DISK_LIMIT_BYTES: "2147483648"
