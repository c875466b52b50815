#!/usr/bin/env bats
# deploy-paxos-k8s.sh where a list of acceptors is wrong, in a world of stubs.

setup() {
  load kube
  world
  DEPLOY=$SCRIPTS/deploy-paxos-k8s.sh
  deployed
  voting
  echo acceptor1,acceptor2 >"$WORLD/voters"
  members acceptor1 ''
  members acceptor2 ''
  : >"$LOG"
}

# members NODE WHY is what an acceptor's disk says.
members() {
  echo "{\"message\":\"surveyed\",\"why\":\"$2\",\"stores\":[{\"acceptor\":\"acceptor1\",\"store\":\"a\"},{\"acceptor\":\"acceptor2\",\"store\":\"b\"}]}" >"$WORLD/$1.survey"
}

WRONG='the disk was made for the acceptors [acceptor1 acceptor2], the configuration says [acceptor1 acceptor2 acceptor3]'

@test "a wrong list in the ConfigMap is put right, and nodes that have it start again" {
  echo acceptor1,acceptor2,acceptor3 >"$WORLD/voters"
  members acceptor1 "$WRONG"
  echo '{"node":"acceptor1","status":"mute"}' >"$WORLD/acceptor1.health"
  echo '{"node":"proposer1","leading":false,"acceptors":[{"node":"acceptor1"},{"node":"acceptor2"},{"node":"acceptor3"}]}' >"$WORLD/proposer1.leader"
  echo '{"node":"client1","status":"waiting","cluster":""}' >"$WORLD/client1.health"
  echo "{\"level\":\"fatal\",\"msg\":\"$WRONG\"}" >"$WORLD/learner1.log"
  all_nodes
  sed -i 's/^learner1|.*/learner1|learner|1|1|1|1|1|/' "$WORLD/deployments"
  run -1 "$DEPLOY" --timeout 1
  said 'The ConfigMap says that the acceptors are acceptor1,acceptor2,acceptor3; the disks say acceptor1,acceptor2.' \
    'acceptor1 was started with the wrong acceptors, acceptor1,acceptor2,acceptor3' 'proposer1 was started with' 'learner1 was started with' 'client1 does not know'
  called 'changed ConfigMap/paxos-config *' 'kubectl *rollout restart deployment/acceptor1 deployment/learner1 deployment/proposer1 deployment/client1'
  [[ $output != *cleanup* && $output != *'acceptor2 was'* ]]
}

@test "nodes with a wrong list go first in an upgrade, which nobody could lead otherwise" {
  echo '{"node":"proposer1","leading":false,"acceptors":[{"node":"acceptor1"},{"node":"acceptor2"},{"node":"acceptor3"}]}' >"$WORLD/proposer1.leader"
  echo bbbbbbbbbbbb >"$WORLD/image"
  run -1 "$DEPLOY" --timeout 1
  called 'changed Deployment/proposer1 configured'
  never '*rollout restart*' 'changed Deployment/acceptor1 configured'
}

@test "an overlay with other acceptors is refused, and no data is to be deleted" {
  members acceptor1 ''
  sed -i 's/PAXOS_ACCEPTORS: .*/PAXOS_ACCEPTORS: acceptor1,acceptor2,acceptor3/' "$WORLD/render.yaml"
  local there
  for there in acceptor1,acceptor2 acceptor1,acceptor2,acceptor3; do
    echo "$there" >"$WORLD/voters"
    run -2 "$DEPLOY"
    said 'the acceptors of this network are acceptor1,acceptor2, as their disks say, and the overlay has acceptor1,acceptor2,acceptor3'
    [[ $output != *cleanup* && $output != *delete* ]]
    never 'changed *'
  done
}

@test "where no acceptor answers, another list is refused until one does" {
  echo acceptor1,acceptor2,acceptor3 >"$WORLD/voters"
  rm "$WORLD"/acceptor?.survey
  run -1 "$DEPLOY"
  said 'no acceptor answers' 'Start one'
  [[ $output != *cleanup* ]]
  never 'changed *'
}

@test "before initialisation the list may change; its order never matters" {
  echo '{"message":"surveyed","why":"","stores":null}' | tee "$WORLD/acceptor1.survey" >"$WORLD/acceptor2.survey"
  echo '{"node":"acceptor1","status":"waiting"}' | tee "$WORLD/acceptor1.health" >"$WORLD/acceptor2.health"
  echo acceptor1,acceptor2,acceptor3 >"$WORLD/voters"
  run -0 "$DEPLOY"
  members acceptor1 ''
  echo 'acceptor2, acceptor1' >"$WORLD/voters"
  run -0 "$DEPLOY"
  [[ $output != *'The ConfigMap says'* ]]
}
