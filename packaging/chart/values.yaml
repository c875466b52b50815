# False renders nothing. It is for a chart that has this one as a subchart.
enabled: true

# Set this if a tool applies the output of "helm template", as Argo CD does (docs/operate/install.md). The chart then
# makes no keys, initialises only when you ask, and lets the API server refuse unsafe upgrades (Kubernetes 1.30).
renderOnly: false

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

# Whether the chart makes the Secrets paxos-gossip-key (key), paxos-authority (ca.crt, ca.key) and paxos-program
# (password). With false, or with renderOnly, it uses existing Secrets of these names.
# Helm keeps a copy of the keys that it makes in its own Secrets.
createSecrets: true

# With "auto", a new cluster gets TLS and users, and an existing one stays as it is. With false for either, whoever
# reaches a new cluster may read and write every key. renderOnly needs true or false.
tls:
  enabled: auto
  # "nodes" lets users connect without TLS too. After an upgrade from "all", also run "paxosctl lower-tls".
  # A running cluster moves to TLS in three upgrades: with "none", "nodes" and "all".
  require: all
  # Names at which users connect, besides those of the Services.
  hosts: []

users:
  # true also closes an existing cluster, which needs TLS: it enables users, and then restarts the machines without
  # --insecure. The user root has no password.
  # To turn users off again, upgrade with false, and run "paxosctl auth disable".
  enabled: auto
  # The user whose password is in the Secret paxos-program. It may read and write all keys with the prefix. Each
  # upgrade restores its password and rights; with an empty name the chart leaves them alone.
  program: {name: program, prefix: ""}

etcd:
  enabled: false
  port: 2379

consul:
  enabled: false
  port: 8500

# DNS about registered services, at the Service "dns" (docs/guides/services.md). It asks for no user. If users were
# enabled after the installation, DNS and health checks also need settings.PAXOS_CATALOG_USER=root.
dns:
  enabled: false
  port: 8600

# Ranges that HTTP and TCP health checks may connect to, such as that of the pods. The network policy allows them too.
checkNetworks: []

backup:
  enabled: false
  schedule: "17 * * * *"
  keep: 24
  # A Secret with BACKUP_TO=s3://... and the credentials (docs/operate/backup.md). Without it, backups go to a volume.
  bucketSecret: ""
  storage: {size: 10Gi, className: ""}
  # In MB a second. 0 means 10, or as much more as a backup needs to end within 15 minutes.
  rate: 0
  # After so long a backup is given up. 0 means 55 minutes, or 72 s for each GiB of storage.size if that is more.
  deadlineSeconds: 0
  # Public keys of age, to which the backups are encrypted.
  encryptTo: []

# A continuous backup, which can restore any second (docs/operate/archive.md).
archive:
  enabled: false
  # A Secret with BACKUP_TO=s3://... and the credentials.
  bucketSecret: ""
  # How far back it can restore. "" removes nothing.
  keepFor: 7d
  # How often new writes are stored, each time in a new file.
  every: 10s
  # As for backup. If both use the same Secret, both must encrypt, or neither.
  rate: 0
  encryptTo: []

# For the pods of backup and archive, if they use a bucket.
bucket:
  # A Secret whose ca.crt is the authority of the bucket's certificate.
  caSecret: ""
  # The pods then run as the ServiceAccount paxos-backup, to which your cloud can give a role.
  serviceAccount: {create: false, annotations: {}}
  # Further volumes, such as a projected token or a file of credentials.
  volumes: []
  volumeMounts: []

monitoring:
  # A PodMonitor and alert rules for the Prometheus operator, and a dashboard for Grafana's sidecar.
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}

# Of each machine. Keys and values may fill a third of it. Without a size, a new cluster gets 20Gi (5Gi with
# renderOnly), and an existing one keeps its size. An upgrade cannot change this: resize the claims instead.
storage: {size: "", className: ""}

# Keys may take about a third of the memory; large values move to the volume. There is no CPU limit, because a
# throttled machine delays writes.
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 2Gi}

# The user and group of all pods. "auto" leaves both to a platform that assigns them, such as OpenShift.
uid: 65532

# Further egress rules of the NetworkPolicy "dns", which allows only kube-dns in kube-system. For NodeLocal DNSCache:
#   - to: [{ipBlock: {cidr: ADDRESS/32}}] # the nameserver in a pod's /etc/resolv.conf
#     ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
# For OpenShift:
#   - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: openshift-dns}}}]
#     ports: [{port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}]
dnsEgress: []

# Machines prefer different hosts and zones. DoNotSchedule insists that they are spread evenly over hosts.
spread: ScheduleAnyway
nodeSelector: {}
tolerations: []
