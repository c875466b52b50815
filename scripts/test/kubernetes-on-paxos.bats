#!/usr/bin/env bats
# The script that runs Kubernetes on a cluster, with stubs for every program that it starts.

# stub NAME BODY
stub() {
  printf '#!/bin/sh\n%s\n' "$2" >"$STUBS/$1"
  chmod +x "$STUBS/$1"
}

setup() {
  load helpers
  export STUBS=$BATS_TEST_TMPDIR/bin TMPDIR=$BATS_TEST_TMPDIR/tmp
  script=$SCRIPTS/kubernetes-on-paxos.sh
  mkdir "$STUBS" "$TMPDIR"
  PATH=$STUBS:$PATH
  local name
  for name in kube-apiserver kube-controller-manager kube-scheduler; do
    stub $name "[ \$1 != --version ] || exec echo Kubernetes v1.34.0; echo \$\$ >>$STUBS/pids; exec sleep 60"
  done
  stub go "cp $STUBS/paxosctl $STUBS/kubernetes \$5"
  stub paxosctl "echo \$2 >>$STUBS/verbs; [ \$2 != up ] || mkdir \$5"
  stub kubernetes "until [ \$(wc -l <$STUBS/pids) = 4 ]; do sleep 0.1; done; exit \${VERDICT:-0}"
  stub curl "echo '{\"listeners\": [{\"api\": \"etcd\", \"address\": \"stub\"}]}'"
  stub openssl true
  touch "$STUBS/pids"
}

# all_ended fails if the cluster or a server still runs.
all_ended() {
  local pid
  [[ $(tail -n 1 "$STUBS/verbs") == down ]] || return 1
  while read -r pid; do
    if kill -0 "$pid" 2>/dev/null; then return 1; fi
  done <"$STUBS/pids"
}

@test "a run that passes leaves nothing behind" {
  run "$script" --minutes 1
  [[ $status == 0 && $output == *'PASS: 1 minutes'* && -z $(ls "$TMPDIR") ]] || { echo "$output"; return 1; }
  all_ended
}

@test "--keep keeps the logs of a run that passes" {
  run "$script" --keep
  [[ $status == 0 && -d $TMPDIR/$(ls "$TMPDIR")/logs ]]
}

@test "a run that fails ends its servers and keeps their logs" {
  VERDICT=1 run "$script"
  [[ $status == 1 && $output != *PASS* && $output == *"kept in $TMPDIR/$(ls "$TMPDIR")"* ]]
  all_ended
}

@test "no API server starts on an etcd port that is somebody else's" {
  stub curl "echo '{\"listeners\": [{\"api\": \"etcd\", \"address\": \"stub\", \"error\": \"taken\"}]}'"
  run "$script"
  [[ $status == 1 && $output == *'try another --port-offset'* && ! -s $STUBS/pids ]]
  all_ended
}

@test "wrong usage is exit code 2" {
  local args
  for args in 5 --minutes '--minutes 0' '--port-offset 10000' '--run x' --run '--integration --minutes 1'; do
    # shellcheck disable=SC2086 # words
    run "$script" $args
    [[ $status == 2 && $output == *--help* && -z $(ls "$TMPDIR") ]] || { echo "$args: $output"; return 1; }
  done
  stub kube-apiserver 'echo Kubernetes v1.33.9'
  run "$script"
  [[ $status == 2 && $output == *'1.34 or newer'* ]]
  run "$script" --help
  [[ $status == 0 && $output == usage:* ]]
}
