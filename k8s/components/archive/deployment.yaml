# The pod has no label "role": it is not a node. It needs no disk, and two at once do no harm. It needs no probes: it
# repeats what fails, and the learners report the archive's age. Restart it after a change of its Secret.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: backup
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos-backup
    app.kubernetes.io/part-of: paxos
spec:
  replicas: 1
  selector:
    matchLabels:
      app: backup
  template:
    metadata:
      labels:
        app: backup
        app.kubernetes.io/name: paxos-backup
        app.kubernetes.io/part-of: paxos
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The follower takes up to 10 s to store what it has read.
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: backup
          image: paxos:local
          imagePullPolicy: IfNotPresent
          command: [paxosctl, backup]
          args: [--to, $(BACKUP_TO), --follow, --keep-for, 7d]
          envFrom:
            - secretRef:
                name: paxos-backup
          env:
            - name: PAXOS_ENDPOINTS
              value: client:6000
            - name: GOMEMLIMIT
              value: 220MiB
            # These are empty without TLS.
            - name: PAXOS_TLS_CERT
              valueFrom:
                configMapKeyRef: {name: paxos-config, key: PAXOS_TLS_CERT}
            - name: PAXOS_TLS_KEY
              valueFrom:
                configMapKeyRef: {name: paxos-config, key: PAXOS_TLS_KEY}
            - name: PAXOS_TLS_CA
              valueFrom:
                configMapKeyRef: {name: paxos-config, key: PAXOS_TLS_CA}
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: tls
              mountPath: /etc/paxos/tls
              readOnly: true
      volumes:
        # An operator's certificate: only root may read everything.
        - name: tls
          secret:
            secretName: paxos-tls-backup
            optional: true
            defaultMode: 0440
