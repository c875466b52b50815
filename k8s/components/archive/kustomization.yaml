# A continuous backup into a bucket, which can restore any second of the last 7 days (docs/operate/archive.md).
#
# It is components/backup-to-bucket with a follower in place of the CronJob, so name only this one. It needs the same
# Secret paxos-backup, and the bucket's addresses in the same network policy.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../backup-to-bucket
resources:
  - deployment.yaml
patches:
  - patch: |-
      $patch: delete
      apiVersion: batch/v1
      kind: CronJob
      metadata:
        name: backup
        namespace: paxos
