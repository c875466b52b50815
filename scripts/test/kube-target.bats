#!/usr/bin/env bats
# Which cluster the scripts choose (lib/target.sh), and what is special about minikube, in a world of stubs.

setup() {
  load kube
  world
  with minikube curl
  DEPLOY=$SCRIPTS/deploy-paxos-k8s.sh CLEANUP=$SCRIPTS/cleanup-paxos-k8s.sh RUN=$SCRIPTS/run.sh
  echo nowhere >"$WORLD/reach"
  cd "$BATS_TEST_TMPDIR" || return
}

# chooses ENGINE NAME [OPTION…] checks the choice of run.sh, which then finds nothing deployed.
chooses() {
  run -1 "$RUN" "${@:3}"
  said "Using the $1 cluster \"$2\"."
}

@test "the flag, else kind-paxos, else minikube, else a new kind cluster" {
  chooses kind paxos
  profile dev
  chooses minikube dev
  profile work
  run -2 "$RUN"
  said 'several profiles'
  profile minikube
  chooses minikube minikube
  chooses kind paxos --kind
  echo work >"$WORLD/current"
  chooses minikube work
  echo kind-paxos >>"$WORLD/contexts" # left by a cluster that is gone
  chooses minikube work
  cluster_up
  chooses kind paxos
  chooses minikube work --minikube
  chooses minikube minikube --context minikube
  PAXOS_CONTEXT=dev chooses minikube dev
  chooses minikube absent --minikube --cluster absent
  profile paxos
  chooses minikube paxos --minikube
}

@test "a remote cluster is never chosen, whatever it is called" {
  profile far ssh
  profile minikube
  echo https://minikube.example >"$WORLD/server.minikube"
  echo far >"$WORLD/current"
  chooses kind paxos
  cluster_up
  echo https://127.0.0.1.example:6443 >"$WORLD/server.kind-paxos"
  run -2 "$CLEANUP" --yes
  said 'another computer'
  never 'kubectl --context *'
}

@test "every script finds a stopped minikube, and calls it stopped" {
  local script flag
  profile minikube
  minikube stop -p minikube
  for script in run cleanup-paxos-k8s paxos-client monitor fault-test; do
    for flag in '' --minikube; do
      run ! "$SCRIPTS/$script.sh" ${flag:+"$flag"} </dev/null
      said 'The minikube cluster "minikube" is stopped. To start it: minikube start -p minikube'
    done
  done
  run "$SCRIPTS/setup-kubernetes-wsl.sh" --check
  said 'tools for minikube'
  cluster_up
  docker stop paxos-control-plane
  run -1 "$RUN"
  said 'is stopped. To start it: docker start paxos-control-plane'
}

@test "deploy uses the user's minikube, points kubectl at it, and notices a failed load" {
  profile minikube
  echo kind-other | tee -a "$WORLD/contexts" >"$WORLD/current"
  : >"$WORLD/load.fails"
  run -1 "$DEPLOY"
  said 'does not have the image' 'To go back: kubectl config use-context kind-other' Compiling
  [[ $(<"$WORLD/current") == minikube ]]
  never 'kind *' 'minikube start*' '* apply *'
}

@test "cleanup offers to stop or delete the cluster, and deletes no minikube unasked" {
  profile minikube
  run -0 "$CLEANUP" --yes
  said 'minikube stop -p minikube' '--delete-cluster --minikube --cluster minikube'
  run -2 "$CLEANUP" --yes --delete-cluster
  run -2 "$CLEANUP" --yes --delete-cluster --minikube
  echo pod/mine >"$WORLD/names"
  run -2 "$CLEANUP" --yes --delete-cluster --minikube --cluster minikube
  said 'not ours: default'
  never 'minikube stop*' 'minikube delete*'
  run -0 script -qec "$CLEANUP" /dev/null <<<y
  called 'minikube stop -p minikube'
  run -0 script -qec "$CLEANUP" /dev/null <<<$'y\ny'
  called 'minikube delete --profile minikube'
}

@test "only the directories of deleted volumes are erased, and a retained one is not shared" {
  local at=/tmp/hostpath-provisioner/paxos disk=$WORLD/hostpath-provisioner/paxos
  profile minikube
  mkdir -p "$disk"/{deleted,used,acceptor1,waiting,unknown}
  printf '%s\n' "v1|$at/deleted|Delete|paxos|u1" "v2|$at/used|Delete|paxos|u2" "v3|$at/used|Delete|paxos|u3" \
    "v4|$at/acceptor1|Retain|paxos|u4" "v5|$at/acceptor1|Delete|paxos|u5" "v6|$at/waiting|Delete|paxos|" \
    "v7|${at}2/deleted|Delete|paxos2|u7" >"$WORLD/volumes"
  echo 'used u3' >"$WORLD/claims"
  printf '%s\n' --- 'kind: PersistentVolumeClaim' metadata: '  name: acceptor1' >>"$WORLD/render.yaml"
  run -1 "$DEPLOY"
  said 'the new claim acceptor1 the directory of a retained volume'
  [[ $(ls -m "$disk") == 'acceptor1, used, waiting' && $(ls "$disk".*) == unknown ]]
  called '* delete persistentvolumes v1 v2 v5 --*'
  rm "$WORLD/claims"
  : >"$WORLD/ssh.fails"
  run -1 "$CLEANUP" --yes
  said 'may still be in'
  rm "$WORLD/ssh.fails"
  run -2 "$CLEANUP" </dev/null
  [[ -d $disk/used ]]
  run -0 "$CLEANUP" --yes
  [[ $(ls -m "$disk") == 'acceptor1, waiting' ]]
}

@test "a fault test counts only kind and minikube on this computer as local" {
  local context lib
  for lib in json text kube target; do
    # shellcheck source=/dev/null # checked on its own
    source "$SCRIPTS/lib/$lib.sh"
  done
  is_local() { PAXOS_CONTEXT=$1 target_choose && target_is_local; }
  cluster_up two
  profile dev
  printf '%s\n' prod tunnel my-kind-paxos kind-far >>"$WORLD/contexts"
  echo https://far.example >"$WORLD/server.kind-far"
  echo https://127.0.0.1:6443 >"$WORLD/server.tunnel"
  for context in kind-two dev; do run -0 is_local "$context"; done
  for context in prod tunnel my-kind-paxos kind-far nowhere ev; do run -1 is_local "$context"; done
}

@test "kubectl.sh names the chosen cluster, whatever the current context is" {
  profile minikube
  echo mine >"$WORLD/current"
  run -0 "$SCRIPTS/kubectl.sh" get pods -- --kind
  called 'kubectl --context minikube --namespace paxos get pods -- --kind'
  run -1 "$SCRIPTS/kubectl.sh" delete pods --context nowhere
  run -2 "$SCRIPTS/kubectl.sh" delete pods --context
  never '* delete *'
}
