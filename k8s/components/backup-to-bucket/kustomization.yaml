# components/backup with an S3-compatible bucket in place of the volume. It contains that
# component: name only this one.
#
# Which bucket it is, and the credentials, are in the Secret paxos-backup, which no file
# has (docs/operate/backup.md); until it is there, each job waits for it and ends at its
# deadline. network-policy.yaml lets the backup out to nobody until it has the bucket's
# addresses.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../backup
resources:
  - network-policy.yaml
patches:
  - path: cronjob.yaml
    target:
      kind: CronJob
      name: ^backup$
  - patch: |-
      $patch: delete
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: backups
        namespace: paxos
