apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: m
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
    role: machine
  annotations:
    # How many machines there are, also while some are scaled away. paxosctl and the scripts read it.
    paxos/machines: "3"
spec:
  replicas: 3
  ordinals: {start: 1}
  serviceName: paxos-gossip
  # All pods start at once, because a machine needs the others to become ready. An update still replaces one pod
  # after the other, each when the last one is ready.
  podManagementPolicy: Parallel
  minReadySeconds: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: paxos
      role: machine
  template:
    metadata:
      labels:
        app.kubernetes.io/name: paxos
        app.kubernetes.io/part-of: paxos
        app.kubernetes.io/component: machine
        role: machine
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The four roles stop one after the other, in 11 s at most.
      terminationGracePeriodSeconds: 20
      # A preference, so that the overlay runs on a cluster of one node too. In production make it DoNotSchedule.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          # A host that the pods do not tolerate must not count as an empty one, or DoNotSchedule would wait for it.
          nodeTaintsPolicy: Honor
          labelSelector: {matchLabels: {role: machine}}
      # Zones are not a second constraint: the scheduler ignores all soft constraints on a host that lacks the label of
      # one of them.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: {matchLabels: {role: machine}}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: machine
          image: paxos:local
          imagePullPolicy: IfNotPresent
          command: [node, machine]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          ports:
            - {name: proposer, containerPort: 3000, protocol: TCP}
            - {name: acceptor, containerPort: 4000, protocol: TCP}
            - {name: learner, containerPort: 5000, protocol: TCP}
            - {name: http, containerPort: 6000, protocol: TCP}
            - {name: gossip, containerPort: 7946, protocol: TCP}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          envFrom:
            - configMapRef: {name: paxos-config}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: PAXOS_MACHINE, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: PAXOS_ADDRESS, value: "[$(POD_IP)]:6000"} # the brackets are for IPv6, and do no harm to IPv4
            - {name: PAXOS_BIND, value: 0.0.0.0}
            - {name: PAXOS_GOSSIP_LISTEN, value: "0.0.0.0:7946"}
            - {name: PAXOS_GOSSIP_KEY_FILE, value: /etc/paxos/gossip/key}
            - {name: PAXOS_DATA, value: /data/paxos}
            - {name: TMPDIR, value: /data} # for files as large as the store
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            # No CPU limit: a machine that is held back holds back every write. The state may take a third of the memory.
            limits: {memory: 2Gi}
          # The acceptor's port opens when it has read its journal. A learner that loads its snapshot counts as alive.
          startupProbe:
            httpGet: {path: /machine/livez, port: acceptor}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /machine/livez, port: acceptor}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready needs a quorum, except before init: Helm and the deploy script run init when the pods are ready.
          readinessProbe:
            httpGet: {path: /machine/readyz, port: acceptor, httpHeaders: [{name: Paxos-Allow, value: uninitialised}]}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: gossip-key, mountPath: /etc/paxos/gossip, readOnly: true}
            - {name: tls, mountPath: /etc/paxos/tls, readOnly: true}
      volumes:
        - name: gossip-key
          secret: {secretName: paxos-gossip-key, defaultMode: 0440}
        # The pods of a StatefulSet mount the same Secret, so one certificate names the nodes of all three machines.
        - name: tls
          secret: {secretName: paxos-tls-machines, optional: true, defaultMode: 0440}
  # Claims outlive their pods, also when the StatefulSet is scaled down or deleted.
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: paxos
          app.kubernetes.io/part-of: paxos
          role: machine
        annotations:
          paxos/machines: "3"
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          # Three snapshots of the largest state, and the journal.
          requests: {storage: 5Gi}
