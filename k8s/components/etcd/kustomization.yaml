# etcd's v3 API at every client service, behind the Service etcd:2379. Members tell of
# themselves by that name: PAXOS_ETCD_ADVERTISE in base/config.yaml.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
patches:
  - target: {kind: Deployment, labelSelector: role=client}
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/ports/-
        value: {name: etcd, containerPort: 2379, protocol: TCP}
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: PAXOS_ETCD_LISTEN, value: "0.0.0.0:2379"}
      # etcdctl snapshot save makes a database in a temporary file. Not in memory: it has all keys.
      # No size limit, which would evict the pod: the node checks the free room first.
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: tmp, mountPath: /tmp}
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: tmp, emptyDir: {}}
  # No policy of its own, which would let in those whom an overlay keeps from the REST port.
  - target: {kind: NetworkPolicy, name: ^client$}
    patch: |-
      - {op: add, path: /spec/ingress/0/ports/-, value: {port: etcd, protocol: TCP}}
