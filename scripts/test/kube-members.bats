#!/usr/bin/env bats
# The scripts where the members are others than the overlay's, in a world of stubs.

setup() {
  load kube
  world
  DEPLOY=$SCRIPTS/deploy-paxos-k8s.sh
  printf '%s\n' --- 'kind: Service' 'metadata:' '  name: acceptor1' 'spec:' '  ports:' '  - name: http' \
    '    nodePort: 30401' --- 'kind: PersistentVolumeClaim' 'metadata:' '  name: acceptor1' \
    --- 'kind: PodDisruptionBudget' 'metadata:' '  name: acceptors' 'spec:' '  minAvailable: 2' >>"$WORLD/render.yaml"
  deployed
  voting
  : >"$LOG"
}

# configured ACCEPTOR… gives these and learner1 a claim, and has all say that they are the members.
configured() {
  local name disks='' heard=''
  for name; do
    disks+="${disks:+,}{\"acceptor\":\"$name\"}" heard+="${heard:+,}{\"node\":\"$name\",\"answering\":true}"
  done
  SET="\"number\":\"1\",\"at\":\"9\",\"disks\":[$disks],\"learners\":[\"learner1\"]"
  SET+=",\"read\":$(($# / 2 + 1)),\"write\":$(($# / 2 + 1))"
  for name in "$@" learner1; do says "$name" ok; done
  printf 'persistentvolumeclaim/%s\n' "$@" learner1 >"$WORLD/claims"
  echo "{\"node\":\"proposer1\",\"leading\":true,\"acceptors\":[$heard]}" >"$WORLD/proposer1.leader"
}

# says NODE STATUS [STATE]
says() {
  echo "{\"node\":\"$1\",\"status\":\"$2\",\"configuration\":{$SET},\"state\":{${3-}}}" >"$WORLD/$1.health"
}

# unready STATUS [STATE] makes three members, of which acceptor2 is not ready, and another image.
unready() {
  configured acceptor1 acceptor2 acceptor3
  "$DEPLOY" --timeout 2
  all_nodes
  node acceptor3 acceptor
  sed -i 's/^acceptor2|.*/acceptor2|acceptor|1|1|1|1|1|/' "$WORLD/deployments"
  says acceptor2 "$@"
  echo bbbbbbbbbbbb >"$WORLD/image"
  : >"$LOG"
}

@test "--add copies the first node of the role, and restarts nobody" {
  configured acceptor1 acceptor2
  run -0 "$DEPLOY" --timeout 2 --add acceptor12,learner3
  said 'paxosctl member add acceptor12 learner3 --context kind-paxos'
  called 'changed PersistentVolumeClaim/acceptor12 created' 'changed Deployment/acceptor12 created'
  called 'changed Deployment/learner3 created'
  never 'changed Deployment/* configured'
  local copy
  copy=$(sed s/acceptor12/acceptor1/ "$WORLD/objects/Deployment-acceptor12")
  [[ $copy == "$(<"$WORLD/objects/Deployment-acceptor1")" ]]
  grep -q 'nodePort: 30412$' "$WORLD/objects/Service-acceptor12"
  # The one that waits is ready, and stands in for no member.
  grep -q 'minAvailable: 3$' "$WORLD/objects/PodDisruptionBudget-acceptors"
  tidy
}

@test "--add takes ids of acceptors and learners only" {
  local bad
  for bad in '' proposer4 acceptor acceptor4,,acceptor5 'acceptor4 acceptor5' $'acceptor4\nx' ../acceptor4; do
    run -2 "$DEPLOY" --add "$bad"
    said '--add takes ids'
  done
  never 'changed *'
}

@test "members that the overlay lacks are upgraded, and one that was removed does not come back" {
  configured acceptor2 acceptor3 acceptor4 acceptor5 acceptor6
  rm "$WORLD"/objects/*-acceptor1
  echo acceptor7,acceptor8 >"$WORLD/seeds"
  run -0 "$DEPLOY" --timeout 2
  said 'not a member, so left unchanged: acceptor1.'
  grep -q 'minAvailable: 3$' "$WORLD/objects/PodDisruptionBudget-acceptors"
  echo bbbbbbbbbbbb >"$WORLD/image"
  run -0 "$DEPLOY" --timeout 2
  called 'changed Deployment/acceptor2 configured' '*get deployments*' 'changed Deployment/acceptor6 configured'
  never 'changed */acceptor1 *' '* delete *'
}

@test "where no node answers, the claims tell who was removed" {
  configured acceptor2 acceptor3
  rm "$WORLD"/objects/Deployment-* "$WORLD"/*.health
  run -0 "$DEPLOY" --timeout 2
  called 'changed Deployment/acceptor3 created'
  never 'changed */acceptor1 *'
}

@test "an acceptor that heals is waited for" {
  unready waiting
  run -1 "$DEPLOY" --timeout 1
  said 'stopped before acceptor1' 'acceptor2: waiting'
  says acceptor2 mute '"damaged":true'
  run -1 "$DEPLOY" --timeout 1
  said 'stopped before acceptor1' 'acceptor2: mute'
}

@test "an acceptor that does not heal is not waited for" {
  unready mute '"standing":"mute"'
  run -0 "$DEPLOY" --timeout 1
  said 'acceptor2 does not vote, and does not heal by itself'
  says acceptor2 waiting
  sed -i 's/^  PAXOS_ACCEPTORS: .*/&\n  PAXOS_HEAL_AFTER: 0s/' "$WORLD/render.yaml"
  run -0 "$DEPLOY" --timeout 1
  said 'acceptor2 does not vote, and does not heal by itself'
}

@test "claims of a quorum that are lost are made anew, and not waited for" {
  configured acceptor1 acceptor2
  echo persistentvolumeclaim/learner1 >"$WORLD/claims"
  run -0 "$DEPLOY" --timeout 1
  said 'acceptor1 acceptor2 does not vote' 'all 3 nodes are ready'
}

@test "no member is stopped while a change is not complete" {
  configured acceptor1 acceptor2
  SET+=",\"before\":{$SET}"
  says acceptor1 ok
  echo bbbbbbbbbbbb >"$WORLD/image"
  run -1 "$DEPLOY" --timeout 1
  said 'stopped before acceptor1' 'a change of members is not complete'
}

@test "run.sh finds no fault with a node that is no member" {
  network
  node acceptor2 acceptor
  configured acceptor2
  says acceptor1 left
  run -0 "$SCRIPTS/run.sh" --timeout 2
  said 'acceptor1   acceptor  left'
  never '*acceptor1:http/proxy/init*'
}

@test "other first acceptors are refused while no node reports the members, except before initialisation" {
  echo acceptor1,acceptor2,acceptor9 >"$WORLD/seeds"
  run -1 "$DEPLOY" --timeout 1
  said 'the acceptors are acceptor1,acceptor2,acceptor9' 'no node reports the members'
  never 'changed *'
  echo '{"status":"waiting"}' | tee "$WORLD"/acceptor{1,2}.health
  run -0 "$DEPLOY" --timeout 1
}
