# 3 machines tolerate one failure, and 5 tolerate two. An upgrade cannot change this.
machines: 3

image:
  repository: paxos
  tag: "" # default: the chart's version
  pullPolicy: IfNotPresent
  pullSecrets: []

# Whether "helm install" initialises empty volumes. Set it to false to restore a backup instead.
initialise: true

# An upgrade is refused while a machine is not ready, because stopping a second one may take the quorum away.
upgradeWhileUnready: false

# Variables of all machines, as strings, such as PAXOS_LOG_LEVEL: debug (docs/reference/settings.md).
settings: {}

# Whether the chart makes the Secrets paxos-gossip-key (key) and paxos-authority (ca.crt, ca.key). A tool that only
# renders the chart, such as Argo CD, would get new keys each time: set it to false there, and make them yourself.
# Helm keeps a copy of the keys that it makes in its own Secrets.
createSecrets: true

tls:
  # An upgrade cannot change this.
  enabled: false
  # "nodes" lets users connect without TLS too.
  require: all
  # Names at which users connect, besides those of the Services.
  hosts: []

users:
  # Needs TLS. The user root has no password. To turn users off again, also run "paxosctl auth disable".
  enabled: false

etcd:
  enabled: false
  port: 2379

consul:
  enabled: false
  port: 8500

backup:
  enabled: false
  schedule: "17 * * * *"
  keep: 24
  # A Secret with BACKUP_TO=s3://... and the credentials (docs/operate/backup.md). Without it, backups go to a volume.
  bucketSecret: ""
  storage: {size: 10Gi, className: ""}

monitoring:
  # A PodMonitor and alert rules for the Prometheus operator, and a dashboard for Grafana's sidecar.
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}

# Of each machine: room for three snapshots of the largest state, and the journal. An upgrade cannot change this:
# resize the claims instead.
storage: {size: 5Gi, className: ""}

# The state may take half of the memory. There is no CPU limit, because a throttled machine delays writes.
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 2Gi}

# DoNotSchedule insists that machines are spread evenly over hosts.
spread: ScheduleAnyway
nodeSelector: {}
tolerations: []
