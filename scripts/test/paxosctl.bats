#!/usr/bin/env bats
# Which paxosctl the menu and the monitor run (lib/paxosctl.sh), and what they pass to it, in a world of stubs.

setup() {
  load kube
  world
  cd "$BATS_TEST_TMPDIR" || return
  echo service/client1 >"$WORLD/services"
  # docker and go copy this program. It notes its name, its arguments and its input.
  cat >"$WORLD/program" <<'END'
#!/usr/bin/env bash
[[ $1 != help ]] || { [[ ! -e $0.old ]]; exit; }
printf '%s %s <%s\n' "$0" "$*" "$(cat)" >>"$LOG"
echo '{"slot": "7", "position": 1, "session_token": "token7"}'
END
  chmod +x "$WORLD/program"
}

in_path() {
  cp "$WORLD/program" "$WORLD/bin/paxosctl"
}

@test "on kind it is the one in the nodes' image, and the value is its input" {
  cluster_up
  in_path
  echo paxos:deployed >"$WORLD/deployed.image"
  : >"$WORLD/local"
  run -0 "$CLIENT" --key k --client client2 --timeout 2 put -- -key '- $ {}'
  said 'Kubernetes: context kind-paxos' 'Applied at slot 7, position 1.'
  called 'docker create --pull never -- paxos:deployed' 'docker rm *' \
    '/*/paxosctl put --context=kind-paxos -o json --key=k --node=client2 --timeout=2s -- -key - <- $ {}'
  never "$WORLD/bin/paxosctl put*"
  tidy
}

@test "without that image, or in another context, it is the one in the PATH" {
  cluster_up
  in_path
  echo cloud >>"$WORLD/contexts"
  run -0 "$MONITOR" --no-follow --last 5 --learners --acceptors
  called "$WORLD/bin/paxosctl logs --context=kind-paxos --values --limit=5 --role=learner,acceptor --kind=prepare,*"
  : >"$LOG"
  run -0 "$CLIENT" --context cloud members
  called "$WORLD/bin/paxosctl member --context=cloud list *"
  never 'docker create *'
}

@test "one that is too old is passed over for the checkout, which needs Go" {
  cluster_up
  in_path
  : >"$WORLD/bin/paxosctl.old"
  run -1 "$CLIENT" send v
  said 'paxosctl is needed'
  with go
  run -0 "$CLIENT" send v
  called 'go run -C * ./cmd/paxosctl /*' '/*/paxosctl send --context=kind-paxos * <v'
  never "$WORLD/bin/paxosctl send*"
}

@test "a local cluster has its own, and Compose has one in its container" {
  mkdir -p data/bin
  cp "$WORLD/program" data/bin/paxosctl-1
  PAXOS_DATA=data run -0 "$CLIENT" send v
  called '*data/bin/paxosctl-1 send -o json * <v'
  echo c0ffee >"$WORLD/compose"
  run -0 "$CLIENT" send w
  called 'docker exec --interactive c0ffee paxosctl send -o json *' '* send * <w'
}

@test "a cluster without nodes is named as such" {
  cluster_up
  : >"$WORLD/services"
  run -1 "$CLIENT" --kube read
  said 'has no nodes: scripts/deploy-paxos-k8s.sh'
}

@test "a read in a session carries the token of the menu's last write" {
  in_path
  PAXOS_ENDPOINTS=h:1 run -0 "$CLIENT" <<<$'10\nk\ns\n9\nk\nv\n10\nk\ns\nq'
  called '* get --consistency=stale -- k *' '* put *' '* get --consistency=session --session-token=token7 -- k *'
}

@test "the menu and the monitor have no construct that came after bash 3.2" {
  local -a files
  local newer='(declare|local) -[a-zA-Z]*[Agnlu]|mapfile|readarray|coproc|&>>|\|&|;;?&|\[\[ -v|wait -n|BASHPID|EPOCH|SRANDOM'
  newer+='|\$\{[A-Za-z_0-9]+(\[[^]]*\])?(\^|,|@[A-Za-z])|\[-[0-9]+\]|\{[A-Za-z_]+\}[<>]|%\(|read [^;|]*-(N|i|t [0-9]*\.)'
  newer+="|printf -v ['\"]?[A-Za-z_]+\\["
  cd "$SCRIPTS"
  mapfile -t files < <(sed -n 's|^source ".LIB/\(.*\)"$|lib/\1|p' "$CLIENT" "$MONITOR" | sort -u)
  ((${#files[@]} > 5))
  run -1 grep -nE "$newer" "$CLIENT" "$MONITOR" "${files[@]}" lib/*.en.sh lib/*.pt.sh
  run -0 grep -E "$newer" lib/json.sh
}
