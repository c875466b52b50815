#!/usr/bin/env bats
# deploy-paxos-k8s.sh, in a world of stubs.

setup() {
  load kube
  world
  DEPLOY=$SCRIPTS/deploy-paxos-k8s.sh
}

@test "from nothing: cluster, image, key, manifests, and the context stays" {
  echo mine >"$WORLD/current"
  run -0 "$DEPLOY"
  tidy
  called 'kubectl kustomize */k8s/overlays/kind' 'kind create cluster --name paxos --config */k8s/kind.yaml' \
    'docker build --build-arg VERSION=0123abc --build-arg COMMIT=0123abcd --tag paxos:build-* *' 'attestations off: 1' \
    'docker tag paxos:build-* paxos:aaaaaaaaaaaa' 'docker tag paxos:aaaaaaaaaaaa paxos:local' 'docker save --output * paxos:aaaaaaaaaaaa paxos:local' 'kind load image-archive * --name paxos' \
    'kubectl *create -f -' 'changed Deployment/acceptor1 created' 'changed Deployment/proposer1 created'
  [[ $(cat "$WORLD/current") == mine ]]
  called 'kind create*' 'kubectl config use-context mine' 'docker build *'
  never 'kind create cluster *--image*' 'kubectl *rollout*' '*--wait*'
  grep -q 'image: paxos:aaaaaaaaaaaa$' "$WORLD/objects/Deployment-acceptor1"
  # What looks like an image in a text stays a text of the ConfigMap.
  grep -q '^    image: paxos:local$' "$WORLD/objects/ConfigMap-paxos-config"
  said 'kubectl config use-context kind-paxos' 'scripts/run.sh' '8 objects are new or changed; all 5 nodes'
}

@test "the second run changes nothing, and says so" {
  deployed
  : >"$LOG"
  run -0 "$DEPLOY"
  tidy
  said 'Nothing had to be changed' 'The cluster has the image paxos:aaaaaaaaaaaa' 'Keeping the existing key'
  never 'kind create*' 'docker save*' 'kind load*' '*create -f -' 'changed * created' 'changed Deployment*configured' '*rollout*' '*use-context*'
}

@test "the gossip key travels by standard input alone" {
  run -0 "$DEPLOY"
  local key told=$output
  key=$(sed -n 's/.*"key":"\([^"]*\)".*/\1/p' "$WORLD/secret")
  [[ $(base64 -d <<<"$key" | wc -c) == 32 ]]
  run -1 grep -F "$key" "$LOG"
  [[ $told != *"$key"* ]]
  grep -q '"app.kubernetes.io/part-of":"paxos"' "$WORLD/secret"
}

@test "the user's current context is put back once, and then his own" {
  echo mine >"$WORLD/current"
  # He switches while the image is built.
  echo switched >"$WORLD/meanwhile"
  run -0 "$DEPLOY"
  called 'kubectl config use-context mine' 'docker build *'
  [[ $(cat "$WORLD/current") == switched ]]
}

@test "a relative KUBECONFIG is the user's, where kind is the repository's" {
  without kind
  with go
  cd "$BATS_TEST_TMPDIR"
  KUBECONFIG=one:/two:some/three run -0 "$DEPLOY"
  called "with KUBECONFIG $PWD/one:/two:$PWD/some/three"
  never 'with KUBECONFIG one*'
}

@test "docker build has the network that was asked for, and none unasked" {
  PAXOS_BUILD_NETWORK=host run -0 "$DEPLOY"
  called 'docker build --network host --build-arg *'
  PAXOS_BUILD_NETWORK=-x run -2 "$DEPLOY"
  PAXOS_BUILD_NETWORK='a b' run -2 "$DEPLOY"
}

@test "a kubectl that is two minor versions from the cluster is told of" {
  SERVER_STUB=1.36.0 run -0 "$DEPLOY"
  said 'kubectl has version 1.34, the cluster 1.36'
  SERVER_STUB=1.33.0 run -0 "$DEPLOY"
  [[ $output != *'kubectl has version'* ]]
}

@test "a namespace of somebody else is left alone, and nothing is built for it" {
  cluster_up
  echo 'paxos||Active' >"$WORLD/namespace"
  run -1 "$DEPLOY"
  said 'is not ours' 'app.kubernetes.io/part-of=paxos'
  never 'docker build*' '*apply*' '*create*'
}

@test "a namespace that is going is waited for" {
  cluster_up
  echo 'paxos|paxos|Terminating' >"$WORLD/namespace"
  run -0 "$DEPLOY"
  called '*wait --for=delete namespace/paxos*' 'changed Namespace/paxos created'
}

@test "objects of another namespace are refused before anything is made" {
  sed -i '0,/namespace: paxos/s//namespace: kube-system/' "$WORLD/render.yaml"
  run -1 "$DEPLOY"
  said 'namespace kube-system'
  never 'kind create*' 'docker build*'
}

@test "what is pending is named, with the reason, once for each change" {
  cluster_up
  node acceptor1 acceptor '1|1|1|1|1|'
  node acceptor2 acceptor '1|1|1|1|1|'
  node learner1 learner '1|1|1|1|1|'
  node client1 client '1|1|1|||'
  node proposer1 proposer '1|1|1|1|1|'
  printf '%s\n' 'acceptor1-x|acceptor1|Pending||0|ContainerCreating|' 'acceptor2-x|acceptor2|Running||3|CrashLoopBackOff|' \
    'learner1-x|learner1|Pending||||"0/1 nodes | are \"full\"\x1b[2J"' 'proposer1-x|proposer1|Pending||0|ErrImageNeverPull|' >"$WORLD/pods"
  printf '%s\n' 'acceptor1-x|"MountVolume.SetUp failed: secret \"paxos-gossip-key\" not found"' 'client1-5d|"pods \"client1\" is forbidden"' >"$WORLD/events"
  printf 'last seen \e[31mFailedMount\n' >"$WORLD/events.text"
  run -1 "$DEPLOY" --timeout 2
  said '0 of 5 ready; waiting for acceptor1 (ContainerCreating: MountVolume.SetUp failed: secret "paxos-gossip-key" not found)' \
    'acceptor2 (CrashLoopBackOff, restarted 3 times)' 'learner1 (Pending: 0/1 nodes | are "full"' 'client1 (no pod yet: pods "client1" is forbidden)' 'proposer1 (ErrImageNeverPull)' \
    'Not everything is ready' 'FailedMount' 'the log of acceptor1-x'
  [[ $output != *$'\e'* ]]
  [[ $(grep -c '0 of 5 ready' <<<"$output") == 1 ]]
  tidy
}

@test "it goes on when what was pending is ready" {
  cluster_up
  local name
  for name in acceptor1 acceptor2 client1 learner1 proposer1; do node "$name" x; done
  cp "$WORLD/deployments" "$WORLD/deployments.later"
  sed -i 's/^acceptor1.*/acceptor1|x|1|2|1|1|1|1/' "$WORLD/deployments"
  cp "$WORLD/deployments" "$WORLD/deployments.next"
  run -0 "$DEPLOY"
  said '4 of 5 ready; waiting for acceptor1 (no pod yet)'
}

@test "on a terminal it is one line that changes" {
  cluster_up
  node acceptor1 acceptor '1|1|1|1|1|'
  run -1 script -qec "$DEPLOY --timeout 1" /dev/null
  [[ $output == *$'\r\e[K['* ]]
}

@test "a failed build shows its last lines and leaves the cluster alone" {
  cluster_up
  echo 'the compiler is sad' >"$WORLD/build.fails"
  run -1 "$DEPLOY"
  said 'the compiler is sad' 'could not be built'
  never '*apply*' 'docker save*'
}

@test "a builder that keeps its image elsewhere is noticed" {
  cluster_up
  : >"$WORLD/image"
  run -1 "$DEPLOY"
  said 'docker buildx use default'
}

@test "without kind in the PATH it is the repository's" {
  without kind
  with go
  run -0 "$DEPLOY" --cluster other
  called 'go tool kind create cluster --name other *' 'go tool kind load image-archive * --name other'
  tidy kind-other
  said 'scripts/run.sh --context kind-other'
}

@test "KIND_NODE_IMAGE selects the node image; a failed creation restores the context" {
  echo mine >"$WORLD/current"
  echo 'no room' >"$WORLD/create.fails"
  KIND_NODE_IMAGE=kindest/node:local run -1 "$DEPLOY"
  called 'kind create cluster * --image kindest/node:local'
  called 'kind create*' 'kind delete cluster --name paxos'
  said 'no room' 'Deleting the incomplete cluster'
  [[ $(cat "$WORLD/current") == mine ]]
  KIND_NODE_IMAGE='-x' run -2 "$DEPLOY"
}

@test "kind that fails: nothing left is not spoken of, ports that are held are" {
  : >"$WORLD/create.undone"
  echo 'Bind for 127.0.0.1:30301 failed: port is already allocated' >"$WORLD/create.fails"
  run -1 "$DEPLOY" --cluster second
  said 'cluster "second"' 'only one such cluster'
  [[ $output != *--delete-cluster* ]]
  never 'kind delete*'
  # Somebody else was quicker.
  rm "$WORLD/create.undone"
  echo 'node(s) already exist for a cluster with the name "second"' >"$WORLD/create.fails"
  run -1 "$DEPLOY" --cluster second
  never 'kind delete*'
}

@test "an interrupt while kind makes the cluster takes away what was begun" {
  : >"$WORLD/create.hangs"
  set -m
  "$DEPLOY" >"$WORLD/out" 2>&1 3>&- &
  local pid=$! code=0 i
  for ((i = 0; i < 100; i++)); do
    [[ ! -s $WORLD/contexts ]] || break
    sleep 0.1
  done
  kill -INT -- "-$pid"
  wait "$pid" || code=$?
  set +m
  [[ $code == 130 ]]
  called 'kind create*' 'kind delete cluster --name paxos'
  grep -q Interrupted "$WORLD/out"
}

@test "a half-made cluster is said to be one, with the way out" {
  cluster_up second
  : >"$WORLD/noclass"
  run -1 "$DEPLOY" --cluster second
  said 'only partly created' 'scripts/cleanup-paxos-k8s.sh --delete-cluster --cluster second'
  rm "$WORLD/noclass"
  sed 's/SECONDS + 90/SECONDS + 1/' "$SCRIPTS/lib/cluster.sh" >"$WORLD/cluster.sh"
  echo 'second-control-plane|False|2999-01-01T00:00:00Z' >"$WORLD/nodes"
  run -1 hurried --cluster second
  said 'only partly created'
  never 'docker build*' '*apply*'
}

@test "after a start, a node of before it is not ready, and pods must answer themselves" {
  cluster_up
  docker stop paxos-control-plane
  sed 's/SECONDS + 90/SECONDS + 1/' "$SCRIPTS/lib/cluster.sh" >"$WORLD/cluster.sh"
  echo 'paxos-control-plane|True|2001-01-01T00:00:00Z' >"$WORLD/nodes"
  run -1 hurried
  said 'became ready in 90 s after the start'
  [[ $output != *--delete-cluster* ]]
  rm "$WORLD/nodes"
  docker stop paxos-control-plane
  run -1 "$DEPLOY" --timeout 1
  said 'not answering yet: acceptor1, acceptor2, learner1'
  [[ $output != *'nodes are ready'* ]]
}

@test "a cluster that the program was loaded into before its other name is loaded again" {
  deployed
  echo 'node ["docker.io/library/paxos:aaaaaaaaaaaa"] ["docker.io/library/paxos:local"]' >"$WORLD/images"
  : >"$LOG"
  run -0 "$DEPLOY"
  called 'docker save --output * paxos:aaaaaaaaaaaa paxos:local'
}

@test "the version is that of what the image is made of" {
  echo ' M paxos/paxos.go' >"$WORLD/dirty"
  run -0 "$DEPLOY"
  called 'git * log -1 * -- Dockerfile *' 'git * status --porcelain -- Dockerfile *' 'docker build --build-arg VERSION=0123abc-dirty --build-arg COMMIT=0123abcd *'
}

@test "stopped nodes are started, another kubeconfig is filled in" {
  echo paxos >"$WORLD/clusters"
  echo mine >"$WORLD/current"
  docker stop paxos-control-plane
  local name
  for name in acceptor1 acceptor2 learner1 client1 proposer1; do echo "{\"node\":\"$name\"}" >"$WORLD/$name.health"; done
  run -0 "$DEPLOY"
  called 'docker start paxos-control-plane' 'kind export kubeconfig --name paxos'
  [[ $(cat "$WORLD/current") == mine ]]
}

@test "minikube: a profile, its own way to load, and its context" {
  with minikube
  run -0 "$DEPLOY" --minikube
  called 'kubectl kustomize */k8s/overlays/minikube' 'minikube start --profile paxos' 'minikube --profile paxos image load *'
  tidy paxos
  never 'kind *'
}

@test "minikube: several nodes are refused with its own provisioner" {
  with minikube
  profile paxos
  : >"$WORLD/workers"
  echo k8s.io/minikube-hostpath >"$WORLD/provisioner"
  run -1 "$DEPLOY" --minikube
  [[ $output == *'has several nodes'* ]]
  never 'kubectl * apply *'
  echo hostpath.csi.k8s.io >"$WORLD/provisioner"
  run -0 "$DEPLOY" --minikube
}

@test "another cluster: an image that it can pull, and nothing built" {
  echo cloud >"$WORLD/contexts"
  run -2 "$DEPLOY" --context cloud
  said '--overlay'
  run -2 "$DEPLOY" --context cloud --overlay production
  said '--image'
  : >"$LOG"
  run -0 "$DEPLOY" --context cloud --overlay production --image registry.example/paxos:7
  tidy cloud
  said 'Nothing is built or loaded'
  never 'docker *' 'kind create*' 'kind load*'
  grep -q 'image: registry.example/paxos:7$' "$WORLD/objects/Deployment-acceptor1"
  PAXOS_CONTEXT=cloud run -0 "$DEPLOY" --overlay production --image registry.example/paxos:7
  said 'Nothing had to be changed'
}

@test "a CronJob gets the image of the nodes" {
  echo cloud >"$WORLD/contexts"
  printf '%s\n' '---' 'apiVersion: batch/v1' 'kind: CronJob' 'metadata:' '  name: backup' '  namespace: paxos' 'spec:' '  jobTemplate:' '    spec:' \
    '      template:' '        spec:' '          containers:' '          - command:' '            - paxosctl' '            image: paxos:local' >>"$WORLD/render.yaml"
  run -0 "$DEPLOY" --context cloud --overlay production --image registry.example/paxos:7
  grep -q '^            image: registry.example/paxos:7$' "$WORLD/objects/CronJob-backup"
}

@test "a context of kind is that cluster of kind" {
  cluster_up two
  run -0 "$DEPLOY" --context kind-two
  called 'kind load image-archive * --name two'
  tidy kind-two
  run -1 "$DEPLOY" --context kind-three --overlay kind --image x/paxos:1
  said 'no context "kind-three"'
}

@test "--image that the engine has is loaded, one that it has not is pulled" {
  cluster_up
  run -0 "$DEPLOY" --image x/paxos:1
  never 'docker build*' 'docker save*'
  : >"$WORLD/local"
  run -0 "$DEPLOY" --image x/paxos:1
  called 'docker save --output * x/paxos:1' 'kind load image-archive*'
}

@test "a dead engine, and tools that are missing, are told with what to do" {
  echo 'Cannot connect' >"$WORLD/docker.fails"
  run -1 "$DEPLOY"
  said 'Cannot connect' 'setup-kubernetes-wsl.sh'
  without kind
  run -1 "$DEPLOY"
  rm "$WORLD/docker.fails"
  run -1 "$DEPLOY"
  said 'neither kind nor Go'
  without docker
  run -1 "$DEPLOY"
  said 'docker was not found'
  without kubectl
  run -1 "$DEPLOY"
  said 'kubectl was not found'
}

@test "bad input is exit code 2, with what was wrong, before anything is done" {
  local args
  # shellcheck disable=SC2016 # not to be expanded, here or there
  for args in nonsense --nonsense -x '--kind --minikube' --cluster '--cluster A' '--cluster -x' '--cluster=' '--timeout 0' '--timeout 1s' '--timeout 999999' \
    '--image -x' '--image a$(id)' '--overlay nowhere' '--overlay ../..' '--overlay=' '--context=' '--context -x' '--context a --minikube' '--context a --cluster b' \
    '--context a --kind' '--lang xx' '--lang=' '--yes' '--kind=yes'; do
    # shellcheck disable=SC2086 # several arguments
    run -2 "$DEPLOY" $args
    [[ -n $output ]]
  done
  run -2 "$DEPLOY" $'\e[31m'
  said '\u001b[31m'
  PAXOS_CONTEXT=$'a\nb' run -2 "$DEPLOY"
  never 'docker [!p]*' 'kubectl *apply*' 'kind create*'
}

@test "help, in both languages, touches nothing" {
  run -0 "$DEPLOY" --help
  said KIND_NODE_IMAGE
  run -0 "$DEPLOY" -h --lang pt
  said 'Códigos de saída'
  [[ ! -s $LOG ]]
}

@test "an interrupt ends it with 130, tidied up" {
  cluster_up
  node acceptor1 acceptor '1|1|1|1|1|'
  export TMPDIR=$BATS_TEST_TMPDIR/tmp
  mkdir "$TMPDIR"
  # In the background of a script without job control SIGINT would be ignored.
  set -m
  "$DEPLOY" >"$WORLD/out" 2>&1 3>&- &
  local pid=$! code=0 i
  for ((i = 0; i < 100; i++)); do
    ! grep -q 'waiting for' "$WORLD/out" || break
    sleep 0.1
  done
  kill -INT -- "-$pid"
  wait "$pid" || code=$?
  set +m
  [[ $code == 130 ]]
  [[ -z $(ls -A "$TMPDIR") ]]
}
