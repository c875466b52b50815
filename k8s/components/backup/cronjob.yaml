# The pods have no label "role", and another name than the nodes: they are no nodes, and
# nobody may find them by gossip.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: backup
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos-backup
    app.kubernetes.io/part-of: paxos
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  # A controller that was away for longer waits for the next hour.
  startingDeadlineSeconds: 1200
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/name: paxos-backup
        app.kubernetes.io/part-of: paxos
    spec:
      # Four tries, with growing pauses.
      backoffLimit: 3
      # Exit code 1 is not tried again: the backup may be stored, with only the removal of older ones failed.
      # Each further try would store another one, and push a good one out of --keep.
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes: {operator: In, values: [1]}
      # paxosctl aims at 15 minutes, whatever the size. If disk or network cannot keep up, raise this deadline.
      activeDeadlineSeconds: 3300
      template:
        metadata:
          labels:
            app: backup
            app.kubernetes.io/name: paxos-backup
            app.kubernetes.io/part-of: paxos
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          terminationGracePeriodSeconds: 15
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
              args: [--to, $(BACKUP_TO), --keep, "24"]
              env:
                # It tells where the learners are.
                - name: PAXOS_ENDPOINTS
                  value: client:6000
                - name: BACKUP_TO
                  value: /backups/paxos
                - name: GOMEMLIMIT
                  value: 220MiB
                # Empty without TLS. Its files are where the nodes have theirs.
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
                - name: backups
                  mountPath: /backups
                - name: tls
                  mountPath: /etc/paxos/tls
                  readOnly: true
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: backups
            # An operator's certificate: only root may read everything.
            - name: tls
              secret:
                secretName: paxos-tls-backup
                optional: true
                defaultMode: 0440
