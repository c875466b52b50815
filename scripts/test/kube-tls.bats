#!/usr/bin/env bats
# Certificates, the move to TLS, and users, in a world of stubs.

setup() {
  load kube
  world
  with paxosctl curl
  DEPLOY=$SCRIPTS/deploy-paxos-k8s.sh
  export TMPDIR=$WORLD/tmp
  mkdir "$TMPDIR"
  sed -i -e 's/^  PAXOS_ACCEPTORS.*/&\n  PAXOS_TLS_CERT: ""\n  PAXOS_TLS_REQUIRE: ""/' \
    -e 's/^        app: \(.*\)/&\n        secretName: paxos-tls-\1/' "$WORLD/render.yaml"
  voting
  printf '%s\n' 'acceptor1 4001' 'client1 6001' >"$WORLD/forward"
  echo '{"lowered":false}' >"$WORLD/acceptor1.lower-tls"
}

requires() {
  grep -qx "  PAXOS_TLS_REQUIRE: $1" "$WORLD/objects/ConfigMap-paxos-config"
}

@test "a new cluster gets TLS; each Secret has its own key, and no key is shown or left" {
  run -0 "$DEPLOY"
  tidy
  requires nodes
  called 'paxosctl certs node client1 --host *,client.paxos,*,etcd.paxos.svc,*,consul.paxos.svc,*' 'stored paxos-tls-operator' 'changed Deployment/*'
  local key
  key=$(base64 <<<'key of acceptor1')
  [[ $output != *"$key"* && $(grep -rlF "$key" "$WORLD") == "$WORLD/secrets/paxos-tls-acceptor1" ]]
  [[ $(grep -rlF "$(base64 <<<'key of ca')" "$WORLD") == "$WORLD/secrets/paxos-authority" && -z $(ls "$TMPDIR") ]]
}

@test "certificates stay; --renew keeps the authority and the pods" {
  deployed
  : >"$LOG"
  run -0 "$DEPLOY"
  never 'paxosctl *' 'stored *'
  run -0 "$DEPLOY" --renew
  said 'Certificates made: 6'
  never 'stored paxos-authority' 'changed Deployment*configured'
}

@test "an authority that was taken out is missed only for signing, and is not replaced" {
  deployed
  rm "$WORLD/secrets/paxos-authority"
  : >"$LOG"
  run -0 "$DEPLOY"
  run -1 "$DEPLOY" --renew
  said 'put back the Secret paxos-authority'
  never 'stored *'
}

@test "a plain cluster stays so; when asked, all nodes take both before any requires TLS" {
  "$DEPLOY" --tls off
  run -0 "$DEPLOY"
  said 'still run without TLS'
  never 'paxosctl *'
  run -0 "$DEPLOY" --tls nodes
  called 'stored paxos-tls-proposer1' 'requires none' 'changed Deployment/proposer1 configured' 'requires nodes' \
    'changed Deployment/acceptor1 configured' 'changed Deployment/proposer1 configured'
}

@test "a move that was interrupted finishes its first step; leaving TLS deletes the certificates last" {
  deployed
  unheard acceptor2
  run -1 "$DEPLOY" --tls off --timeout 1
  requires none
  voting
  : >"$LOG"
  run -0 "$DEPLOY" --tls off
  called 'requires none' 'changed Deployment/proposer1 configured' 'requires ""' \
    'changed Deployment/proposer1 configured' '*delete secret paxos-tls-acceptor1 *'
}

@test "the requirement is lowered as the operator before any node loses its certificate" {
  deployed
  never 'curl */lower-tls'
  echo '{"lowered":true}' >"$WORLD/acceptor1.lower-tls"
  run -1 "$DEPLOY" --tls off --timeout 1
  said 'still requires more TLS'
  called 'requires none' 'curl *POST *--key * https://127.0.0.1:4001/lower-tls'
  requires none
}

@test "TLS only comes after TLS between nodes, and goes only when asked" {
  "$DEPLOY" --tls off
  sed -i.base 's/PAXOS_TLS_CERT: ""/PAXOS_TLS_CERT: file/' "$WORLD/render.yaml"
  run -2 "$DEPLOY"
  said 'lock out all users'
  rm "$WORLD/objects/ConfigMap-paxos-config"
  run -0 "$DEPLOY"
  mv "$WORLD/render.yaml.base" "$WORLD/render.yaml"
  run -2 "$DEPLOY"
  sed -i 's/PAXOS_TLS_CERT: ""/PAXOS_TLS_CERT: file/; s/REQUIRE: ""/REQUIRE: nodes/' "$WORLD/render.yaml"
  run -2 "$DEPLOY"
  said 'accepts only TLS'
  requires all
  run -0 "$DEPLOY" --tls nodes
  requires nodes
}

@test "TLS is not left while users are enabled, nor by manifests that know none" {
  deployed
  echo '{"enabled":true}' >"$WORLD/client1.auth"
  run -2 "$DEPLOY" --tls off --timeout 1
  said 'paxosctl auth disable'
  rm "$WORLD/client1.auth"
  echo required >"$WORLD/users"
  run -2 "$DEPLOY" --tls off --timeout 1
  echo '{"enabled":false}' >"$WORLD/client1.auth"
  sed -i.base '/PAXOS_TLS/d' "$WORLD/render.yaml"
  run -2 "$DEPLOY"
  said 'do not support TLS'
  requires nodes
  mv "$WORLD/render.yaml.base" "$WORLD/render.yaml"
  run -0 "$DEPLOY" --tls off
  requires '""'
}

@test "an overlay that closes a running cluster keeps it open, under its host names, until users are enabled" {
  local config=$WORLD/objects/ConfigMap-paxos-config
  sed -i 's/^  PAXOS_ACCEPTORS.*/&\n  PAXOS_INSECURE: "true"\n  PAXOS_HOSTS: "kv.example.com"/' "$WORLD/render.yaml"
  "$DEPLOY"
  sed -i 's/INSECURE: "true"/INSECURE: "false"/; s/kv.example.com//' "$WORLD/render.yaml"
  run -0 "$DEPLOY"
  said 'keep PAXOS_INSECURE'
  grep -q 'INSECURE: "true"' "$config"
  grep -q 'HOSTS: "kv.example.com"' "$config"
  echo '{"enabled":true}' >"$WORLD/client1.auth"
  run -0 "$DEPLOY"
  grep -q 'INSECURE: "false"' "$config"
  rm "$WORLD/client1.auth"
  run -0 "$DEPLOY"
  grep -q 'INSECURE: "false"' "$config"
  echo '{"enabled":false}' >"$WORLD/client1.auth"
  run -0 "$DEPLOY"
  grep -q 'INSECURE: "true"' "$config"
  grep -qF 'HOSTS: "*"' "$config"
}

@test "data that a plain cluster left is no new cluster" {
  echo persistentvolumeclaim/acceptor1 >"$WORLD/claims"
  run -0 "$DEPLOY"
  requires '""'
}

@test "with cert-manager the script makes no certificate" {
  printf '%s\n' --- 'kind: Certificate' 'metadata:' '  name: c' 'spec:' '  secretName: paxos-tls-operator' \
    >>"$WORLD/render.yaml"
  run -0 "$DEPLOY"
  run -2 "$DEPLOY" --renew
  never 'paxosctl *'
}

@test "a wrong --tls is refused before anything is made, and a missing tool before any pod" {
  run -2 "$DEPLOY" --tls all
  run -2 "$DEPLOY" --tls ''
  sed -i 's/PAXOS_TLS_CERT: ""/PAXOS_TLS_CERT: file/' "$WORLD/render.yaml"
  run -2 "$DEPLOY" --tls off --timeout 1
  said 'which says: all'
  never 'kind create*'
  without paxosctl
  run -1 "$DEPLOY"
  said 'need paxosctl'
  never 'changed Deployment*'
}

@test "run.sh initialises as the operator, enables users, and fails if it cannot" {
  deployed
  network
  printf '%s\n' 'acceptor1 4001' 'client1 6001' >"$WORLD/forward"
  echo required >"$WORLD/users"
  echo '{"enabled":false}' | tee "$WORLD/client1.auth" >"$WORLD/client1.root"
  run -1 "$SCRIPTS/run.sh" --timeout 1
  said 'everybody may read and write'
  echo '{}' >"$WORLD/client1.enable"
  run -0 "$SCRIPTS/run.sh"
  said 'Users are enabled'
  called 'curl *--cacert *--key * https://127.0.0.1:4001/init' 'curl */roles/root' 'curl *POST */auth/enable'
  [[ -z $(ls "$TMPDIR") ]]
  rm "$WORLD/secrets/paxos-tls-operator"
  run -1 "$SCRIPTS/run.sh"
  said 'paxos-tls-operator cannot be read'
}
