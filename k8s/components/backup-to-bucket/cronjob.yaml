# BACKUP_TO and the variables of AWS's tools come from the Secret.
- op: test
  path: /spec/jobTemplate/spec/template/spec/containers/0/env/1/name
  value: BACKUP_TO
- op: remove
  path: /spec/jobTemplate/spec/template/spec/containers/0/env/1
- op: add
  path: /spec/jobTemplate/spec/template/spec/containers/0/envFrom
  value:
    - secretRef:
        name: paxos-backup
# The backup streams into the bucket, and needs no volume.
- op: remove
  path: /spec/jobTemplate/spec/template/spec/containers/0/volumeMounts/0
- op: remove
  path: /spec/jobTemplate/spec/template/spec/volumes/0
