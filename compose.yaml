# Three machines on one computer, without TLS (docs/operate/install.md#three-machines-in-containers).
#
#   docker compose up --detach
#   docker compose exec m1 paxosctl init
#
# Only the second command initialises, so lost volumes never become a new, empty cluster by themselves.
#
# For the course and all scenes, run the ten nodes instead: docker compose -f compose.nodes.yaml up
name: paxos

x-machine: &machine
  image: paxos:compose
  pull_policy: never # m1 builds the image
  restart: unless-stopped
  stop_grace_period: 20s # the four roles stop one after the other
  mem_limit: 1g # keys and history may take about 300 MiB of it
  read_only: true
  cap_drop: [ALL]
  environment:
    PAXOS_MACHINES: m1=m1,m2=m2,m3=m3
    PAXOS_BIND: 0.0.0.0
    PAXOS_INSECURE: "true" # keep the ports on 127.0.0.1: whoever reaches one can read and write every key
    PAXOS_DATA: /data/paxos
    TMPDIR: /data # for files as large as the store
    PAXOS_ENDPOINTS: m1:6001,m2:6001,m3:6001 # for paxosctl, which otherwise looks for the ten nodes of "local up"

services:
  m1:
    <<: *machine
    build:
      context: .
      network: ${PAXOS_BUILD_NETWORK:-default}
    pull_policy: build
    command: [node, --machine, m1]
    ports: ["127.0.0.1:6001:6001"]
    volumes: ["m1:/data"]
  m2:
    <<: *machine
    command: [node, --machine, m2]
    ports: ["127.0.0.1:6002:6001"]
    volumes: ["m2:/data"]
  m3:
    <<: *machine
    command: [node, --machine, m3]
    ports: ["127.0.0.1:6003:6001"]
    volumes: ["m3:/data"]

volumes:
  m1:
  m2:
  m3:
