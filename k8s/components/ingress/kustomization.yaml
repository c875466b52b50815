# The client services behind an ingress controller, whichever there is, with the
# paths of users and no other. Only they: whoever reaches another node's port can
# speak as a node. Who reaches the ingress may read and write everything, unless
# users are enabled.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - ingress.yaml
patches:
  # The host of ingress.yaml. A cluster without users refuses names that it does not know.
  - patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: paxos-config
        namespace: paxos
      data:
        PAXOS_HOSTS: paxos.local
