# The client services behind an ingress controller, whichever there is, with the
# paths of users and no other. Only they: whoever reaches another node's port can
# speak as a node. Who reaches the ingress may read and write everything, unless
# users are enabled.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - ingress.yaml
