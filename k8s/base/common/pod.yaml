# One pod at most, ever: a node's identity is not shared while pods change.
- op: add
  path: /spec/replicas
  value: 1
- op: add
  path: /spec/strategy
  value:
    type: Recreate
- op: add
  path: /spec/revisionHistoryLimit
  value: 3
- op: add
  path: /spec/template/spec/automountServiceAccountToken
  value: false
# PAXOS_… variables are settings; those that Kubernetes makes of Services are not.
- op: add
  path: /spec/template/spec/enableServiceLinks
  value: false
# A stopping node takes 4 s at most: it hands over its leadership, ends what was
# begun, and says goodbye.
- op: add
  path: /spec/template/spec/terminationGracePeriodSeconds
  value: 15
- op: add
  path: /spec/template/spec/securityContext
  value:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
- op: add
  path: /spec/template/spec/containers/0/image
  value: paxos:local
- op: add
  path: /spec/template/spec/containers/0/imagePullPolicy
  value: IfNotPresent
- op: add
  path: /spec/template/spec/containers/0/securityContext
  value:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value:
    name: gossip
    containerPort: 7946
    protocol: TCP
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value:
    name: gossip-udp
    containerPort: 7946
    protocol: UDP
# Before what the role says itself: its --advertise is built from POD_IP.
- op: add
  path: /spec/template/spec/containers/0/env/0
  value:
    name: POD_IP
    valueFrom:
      fieldRef:
        fieldPath: status.podIP
- op: add
  path: /spec/template/spec/containers/0/env/1
  value:
    name: PAXOS_ID
    valueFrom:
      fieldRef:
        fieldPath: metadata.labels['app']
- op: add
  path: /spec/template/spec/containers/0/env/2
  value:
    name: PAXOS_GOSSIP_LISTEN
    value: 0.0.0.0:7946
- op: add
  path: /spec/template/spec/containers/0/env/3
  value:
    name: PAXOS_GOSSIP_ADVERTISE
    value: $(POD_IP):7946
- op: add
  path: /spec/template/spec/containers/0/env/4
  value:
    name: PAXOS_GOSSIP_KEY_FILE
    value: /etc/paxos/gossip/key
# For the names of its Services, and the kubectl lines that the web page shows.
- op: add
  path: /spec/template/spec/containers/0/env/5
  value:
    name: POD_NAMESPACE
    valueFrom:
      fieldRef:
        fieldPath: metadata.namespace
- op: add
  path: /spec/template/spec/containers/0/envFrom
  value:
    - configMapRef:
        name: paxos-config
# Reading a journal back takes as long as the disk takes.
- op: add
  path: /spec/template/spec/containers/0/startupProbe
  value:
    httpGet:
      path: /livez
      port: http
    periodSeconds: 1
    timeoutSeconds: 2
    failureThreshold: 300
# The loop and the disk move. It depends on no other node: what ends the life of
# a process is its own standstill, never a missing quorum.
- op: add
  path: /spec/template/spec/containers/0/livenessProbe
  value:
    httpGet:
      path: /livez
      port: http
    periodSeconds: 10
    timeoutSeconds: 5
    failureThreshold: 6
- op: add
  path: /spec/template/spec/containers/0/readinessProbe
  value:
    httpGet:
      path: /readyz
      port: http
    periodSeconds: 2
    timeoutSeconds: 2
    failureThreshold: 3
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value:
    name: gossip-key
    mountPath: /etc/paxos/gossip
    readOnly: true
- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: gossip-key
    secret:
      secretName: paxos-gossip-key
      defaultMode: 0440
# The volume is each node's own: nodes/ has it.
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value:
    name: tls
    mountPath: /etc/paxos/tls
    readOnly: true
