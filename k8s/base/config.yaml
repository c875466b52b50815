# Every setting that one may tune; docs/reference/settings.md has the table. Each role
# takes those that are its own. A change takes effect when a node is started
# again: one after the other (kubectl rollout restart), not all at once.
apiVersion: v1
kind: ConfigMap
metadata:
  name: paxos-config
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
data:
  # Seeds: the members that a network begins with. Later paxosctl member changes
  # the members, and these lists may be out of date for ever.
  PAXOS_ACCEPTORS: acceptor1,acceptor2,acceptor3
  PAXOS_LEARNERS: learner1,learner2

  # How nodes find each other.
  PAXOS_JOIN: paxos-gossip:7946
  PAXOS_CLUSTER_NAME: paxos
  PAXOS_PEERS: ""

  # Lets the nodes run without users: whoever reaches them may read and write every key. components/users turns it off.
  PAXOS_INSECURE: "true"
  # Public names that callers use, such as that of an Ingress. IP addresses and the names of the Services always pass.
  PAXOS_HOSTS: ""

  # What etcd's clients find in the member list, with components/etcd.
  PAXOS_ETCD_ADVERTISE: http://etcd.paxos.svc:2379
  # A certificate and an authority for the etcd port alone: files that you mount (docs/guides/from-etcd.md).
  PAXOS_ETCD_TLS_CERT: ""
  PAXOS_ETCD_TLS_KEY: ""
  PAXOS_ETCD_TLS_CA: ""
  PAXOS_ETCD_TLS_CRL: ""

  # Service discovery (docs/guides/services.md). DNS and health checks also need rules in the network policies.
  PAXOS_DNS_LISTEN: ""
  PAXOS_CHECK_NETWORKS: ""
  PAXOS_CATALOG_USER: ""
  PAXOS_CATALOG_PASSWORD_FILE: ""
  PAXOS_CATALOG_ONE_NODE: "false"

  # TLS: files that are mounted into every pod, and who must use it. Where an overlay
  # leaves these empty, the deploy script fills them in (its option --tls).
  PAXOS_TLS_CERT: ""
  PAXOS_TLS_KEY: ""
  PAXOS_TLS_CA: ""
  PAXOS_TLS_REQUIRE: ""

  # Time: the same on all nodes.
  PAXOS_TICK: 20ms
  PAXOS_ELECTION_TIMEOUT: 400ms
  PAXOS_HEARTBEAT: 50ms

  # Limits: the same on all nodes.
  PAXOS_WINDOW: "64"
  PAXOS_MAX_VALUE_BYTES: "1048576"
  PAXOS_MAX_KEY_BYTES: "4096"
  PAXOS_MAX_OPERATIONS: "1024"
  PAXOS_REQUEST_TIMEOUT: 1.5s
  PAXOS_MAX_CONNECTIONS: "20000"

  # Acceptors' disks. The limit is well below the size of the volume.
  PAXOS_SEGMENT_BYTES: "16777216"
  PAXOS_TRUNCATE_LEARNERS: "2"
  PAXOS_DISK_LIMIT_BYTES: "536870912"
  # The successor of a deleted pod starts while the old one still ends.
  PAXOS_LOCK_WAIT: 20s
  PAXOS_ALLOW_UNSAFE_FILESYSTEM: "false"

  # Learners' snapshots and history. Acceptors keep the log of one to two snapshots,
  # below their limit above.
  PAXOS_SNAPSHOT_BYTES: "67108864"
  PAXOS_SNAPSHOT_SLOTS: "100000"
  PAXOS_HISTORY_REVISIONS: "200000"
  PAXOS_HISTORY_BYTES: "268435456"
  # 0 stands for a third of the container's memory limit beyond 128 MiB.
  PAXOS_STATE_LIMIT_BYTES: "0"
  # Large values move to the learners' volumes, for good. 0 stands for a third of a volume,
  # or a sixth with fewer than three learners.
  PAXOS_VALUES: auto
  PAXOS_STORED_LIMIT_BYTES: "0"
  # How long all nodes must have run a newer release before there is no way back.
  PAXOS_RAISE_AFTER: 10m0s
  # How long an acceptor's disk must be lost or damaged before a new one takes its place.
  PAXOS_HEAL_AFTER: 1m0s

  # What adapts a node to its load: all, none, or a list (proposer --help).
  PAXOS_TUNING: all

  # The operator's log.
  PAXOS_LOG_LEVEL: info
  PAXOS_LOG_FORMAT: json

  # Who did what: "-" writes it to standard output.
  PAXOS_AUDIT_LOG: ""

  # A request of a user that takes this long gets a line in the log.
  PAXOS_SLOW_REQUEST: 500ms

  # Profiles at /debug/pprof/, for anybody who reaches a pod's port.
  PAXOS_PPROF: "false"
