# Ten nodes to study and break: "paxosctl local up" in one container (docs/operate/install.md#with-docker-compose).
#
#   docker compose -f compose.nodes.yaml up
#
# On an empty volume it makes a new cluster, and says so. It has no restart policy, so that never happens unattended.
name: paxos-nodes # not the project of compose.yaml, whose volumes it must never touch

services:
  nodes:
    image: paxos:compose-nodes
    build:
      context: .
      network: ${PAXOS_BUILD_NETWORK:-default}
    pull_policy: build
    hostname: nodes
    command: [paxosctl, local, up, --publish, nodes]
    working_dir: /data # paxosctl finds the cluster in ./paxos-data
    volumes: ["data:/data"]
    environment: {TMPDIR: /data} # for files as large as the store
    init: true # reaps the nodes that other commands have started
    stop_grace_period: 30s
    read_only: true
    cap_drop: [ALL]
    ports: # keep 127.0.0.1: whoever reaches a port can read, write and stop nodes
      - 127.0.0.1:3001-3003:3001-3003 # proposers
      - 127.0.0.1:4001-4003:4001-4003 # acceptors
      - 127.0.0.1:5001-5002:5001-5002 # learners
      - 127.0.0.1:6001-6002:6001-6002 # client services, with the web page
      - 127.0.0.1:2379:2379 # etcd's API
      - 127.0.0.1:22379:22379
      - 127.0.0.1:8500:8500 # Consul's API
      - 127.0.0.1:18500:18500
      - 127.0.0.1:8600:8600 # DNS
      - 127.0.0.1:8600:8600/udp
      - 127.0.0.1:21600:21600
      - 127.0.0.1:21600:21600/udp

volumes:
  data:
