#!/usr/bin/env bats
# deploy-paxos-k8s.sh where a network is there already, in a world of stubs: an
# upgrade takes one node after the other.

setup() {
  load kube
  world
  DEPLOY=$SCRIPTS/deploy-paxos-k8s.sh
}

@test "an upgrade: acceptors first, one after the other, each waited for" {
  deployed
  voting
  echo bbbbbbbbbbbb >"$WORLD/image"
  : >"$LOG"
  run -0 "$DEPLOY"
  called 'changed Deployment/acceptor1 configured' 'kubectl *get deployments*' 'changed Deployment/acceptor2 configured' 'kubectl *get deployments*' \
    'changed Deployment/learner1 *' 'kubectl *get deployments*' 'changed Deployment/client1 *' 'kubectl *get deployments*' 'changed Deployment/proposer1 *' 'kubectl *get deployments*'
  said 'Updating acceptor1' '5 objects are new or changed'
  tidy
}

@test "an upgrade that does not become ready stops at the first node" {
  deployed
  voting
  echo bbbbbbbbbbbb >"$WORLD/image"
  all_nodes
  # It is ready until it is replaced.
  broken_by acceptor1
  : >"$LOG"
  run -1 "$DEPLOY" --timeout 1
  called 'changed Deployment/acceptor1 configured'
  never 'changed Deployment/acceptor2 *' 'changed Deployment/proposer1 *'
}

@test "an acceptor goes only while all others vote and the leader hears them" {
  local bad
  deployed
  echo bbbbbbbbbbbb >"$WORLD/image"
  for bad in 'unheard acceptor2' 'rm proposer1.leader' 'waiting acceptor2' 'rm acceptor2.health'; do
    voting
    case $bad in
      unheard*) unheard acceptor2 ;;
      waiting*) echo '{"node":"acceptor2","status":"waiting"}' >"$WORLD/acceptor2.health" ;;
      rm*) rm "$WORLD/${bad#rm }" ;;
    esac
    : >"$LOG"
    run -1 "$DEPLOY" --timeout 1
    said 'stopped before acceptor1' --force
    never 'changed Deployment/acceptor* configured' 'changed Deployment/proposer1 *'
  done
  unheard acceptor2
  run -0 "$DEPLOY" --timeout 1 --force
  said '--force: stopping acceptor1 although' 'proposer1 does not hear acceptor2'
  called 'changed Deployment/acceptor1 configured' 'changed Deployment/acceptor2 configured'
}

@test "a mute acceptor is not waited for, and what that costs is said" {
  deployed
  voting
  echo '{"node":"acceptor2","status":"mute"}' >"$WORLD/acceptor2.health"
  unheard acceptor2
  all_nodes
  sed -i 's/^acceptor2|.*/acceptor2|acceptor|1|1|1|1|1|/' "$WORLD/deployments"
  echo bbbbbbbbbbbb >"$WORLD/image"
  : >"$LOG"
  run -0 "$DEPLOY" --timeout 1
  said 'Nothing can be written until acceptor1 is back: acceptor2 does not vote' 'all 4 nodes are ready' 'acceptor2 does not vote'
  called 'changed Deployment/acceptor2 configured' 'changed Deployment/acceptor1 configured' 'changed Deployment/learner1 configured' 'changed Deployment/proposer1 configured'
}

@test "of five acceptors one is replaced without a word while another is mute" {
  local name list=''
  deployed
  voting
  for name in acceptor1 acceptor2 acceptor3 acceptor4 acceptor5; do
    printf '{"node":"%s","status":"ok"}' "$name" >"$WORLD/$name.health"
    list+="${list:+,}{\"node\":\"$name\",\"answering\":$([[ $name == acceptor5 ]] && echo false || echo true)}"
  done
  echo '{"node":"acceptor5","status":"mute"}' >"$WORLD/acceptor5.health"
  echo "{\"node\":\"proposer1\",\"leading\":true,\"acceptors\":[$list]}" >"$WORLD/proposer1.leader"
  echo bbbbbbbbbbbb >"$WORLD/image"
  run -0 "$DEPLOY" --timeout 1
  [[ $output != *'Nothing can be written'* ]]
}

@test "after each acceptor the leader must hear it again" {
  deployed
  voting
  echo bbbbbbbbbbbb >"$WORLD/image"
  echo acceptor1 >"$WORLD/deaf"
  : >"$LOG"
  run -1 "$DEPLOY" --timeout 2
  called 'changed Deployment/acceptor1 configured'
  never 'changed Deployment/acceptor2 configured'
  said 'stopped before acceptor2' 'proposer1 does not hear acceptor1'
}

@test "what is down comes first, and is no reason to wait for the others" {
  deployed
  voting
  rm "$WORLD/acceptor2.health"
  echo bbbbbbbbbbbb >"$WORLD/image"
  all_nodes
  # Scaled to zero; then without an image; both never vote.
  for down in '0|1|1|||' '1|1|1|1|1|'; do
    sed -i "s/^acceptor2|.*/acceptor2|acceptor|$down/" "$WORLD/deployments"
    : >"$LOG"
    unheard acceptor2
    run -1 "$DEPLOY" --timeout 1
    called 'changed Deployment/acceptor2 configured'
    never 'changed Deployment/acceptor1 configured' 'changed Deployment/learner1 configured'
    said 'stopped before acceptor1'
    sed -i 's/bbbb/cccc/' "$WORLD/image"
  done
}

@test "before initialisation nobody votes, and nobody is waited for" {
  deployed
  echo '{"node":"acceptor1","status":"waiting"}' | tee "$WORLD/acceptor1.health" >"$WORLD/acceptor2.health"
  echo bbbbbbbbbbbb >"$WORLD/image"
  run -0 "$DEPLOY" --timeout 2
}

@test "a learner goes only while the other is ready" {
  sed '/^---$/,$!d' "$WORLD/render.yaml" >"$WORLD/more"
  awk 'BEGIN { RS = "---\n" } /name: learner1/ { gsub("learner1", "learner2"); printf "---\n%s", $0 }' "$WORLD/more" >"$WORLD/learner2"
  cat "$WORLD/learner2" >>"$WORLD/render.yaml"
  "$DEPLOY"
  voting
  echo bbbbbbbbbbbb >"$WORLD/image"
  all_nodes
  node learner2 learner '0|1|1|||'
  : >"$LOG"
  run -1 "$DEPLOY" --timeout 1
  called 'changed Deployment/learner2 configured' 'changed Deployment/acceptor1 configured' 'changed Deployment/acceptor2 configured'
  never 'changed Deployment/learner1 configured'
  said 'stopped before learner1' 'learner2: scaled to zero'
}

@test "each node of an upgrade has a time of its own" {
  deployed
  voting
  echo bbbbbbbbbbbb >"$WORLD/image"
  # Each takes two seconds to become ready; there are five.
  : >"$WORLD/slow"
  run -0 "$DEPLOY" --timeout 9
  said '5 objects are new or changed'
}

@test "new settings make other pods: their hash is in the templates" {
  local before
  deployed
  voting
  before=$(grep 'paxos/settings: "[0-9a-f]\{16\}"$' "$WORLD/objects/Deployment-acceptor1")
  sed -i 's/kind: Trap/kind: Other/' "$WORLD/render.yaml"
  : >"$LOG"
  run -0 "$DEPLOY"
  called 'changed Deployment/acceptor1 configured' '*get deployments*' 'changed Deployment/acceptor2 configured' 'changed Deployment/proposer1 configured'
  never '*rollout*'
  run -1 grep -F "$before" "$WORLD/objects/Deployment-acceptor1"
  # Only in what is applied; and beside the annotations that are there.
  run -1 grep paxos/settings "$WORLD/render.yaml"
  sed -i 's/^    metadata:$/&\n      annotations:\n        a: b/' "$WORLD/render.yaml"
  run -0 "$DEPLOY"
  [[ $(grep -c '^      annotations:$' "$WORLD/objects/Deployment-acceptor1") == 1 ]]
  grep -q '^        paxos/settings: ' "$WORLD/objects/Deployment-acceptor1"
  grep -q '^        a: b' "$WORLD/objects/Deployment-acceptor1"
}

@test "interrupted after the first node, the next run brings the others the new settings" {
  deployed
  voting
  sed -i 's/kind: Trap/kind: Other/' "$WORLD/render.yaml"
  echo acceptor1 >"$WORLD/deaf"
  : >"$LOG"
  set -m
  "$DEPLOY" >"$WORLD/out" 2>&1 3>&- &
  local pid=$! code=0 i
  for ((i = 0; i < 100; i++)); do
    ! grep -q 'acceptor2 cannot be stopped safely yet' "$WORLD/out" || break
    sleep 0.1
  done
  kill -INT -- "-$pid"
  wait "$pid" || code=$?
  set +m
  [[ $code == 130 ]]
  called 'changed ConfigMap/paxos-config *' 'changed Deployment/acceptor1 configured'
  never 'changed Deployment/acceptor2 configured'
  rm "$WORLD/deaf"
  unheard ''
  : >"$LOG"
  run -0 "$DEPLOY"
  called 'changed Deployment/acceptor2 configured' 'changed Deployment/learner1 configured' 'changed Deployment/proposer1 configured'
  never 'changed Deployment/acceptor1 configured'
}
