#!/usr/bin/env bash
# After deploy-paxos-k8s.sh: waits for the pods, initialises the network once,
# waits for a leader, checks every node, and says where they are.
set -euo pipefail

LIB=$(CDPATH='' cd -- "${BASH_SOURCE[0]%/*}" 2>/dev/null && pwd)/lib
# shellcheck source=lib/json.sh
source "$LIB/json.sh"
# shellcheck source=lib/text.sh
source "$LIB/text.sh"
# shellcheck source=lib/signals.sh
source "$LIB/signals.sh"
# shellcheck source=lib/kube.sh
source "$LIB/kube.sh"
# shellcheck source=lib/target.sh
source "$LIB/target.sh"
# shellcheck source=lib/options.sh
source "$LIB/options.sh"
# shellcheck source=lib/cluster.sh
source "$LIB/cluster.sh"
# shellcheck source=lib/pending.sh
source "$LIB/pending.sh"
# shellcheck source=lib/operator.sh
source "$LIB/operator.sh"
# shellcheck source=lib/forward.sh
source "$LIB/forward.sh"
# shellcheck source=lib/ask.sh
source "$LIB/ask.sh"
# shellcheck source=lib/configuration.sh
source "$LIB/configuration.sh"
# shellcheck source=lib/verify.sh
source "$LIB/verify.sh"

WORK=''

finish() {
  progress_end
  forwards_end
  [[ -z $WORK ]] || rm -rf -- "$WORK"
}

# there checks that something of ours is there to run.
there() {
  kube_namespace || fail kube.silent "$CONTEXT"
  case $REPLY in
    absent | leaving) fail run.nothing "$NAMESPACE" "$CONTEXT" "$TARGET_OPTION" ;;
    foreign) fail kube.foreign "$NAMESPACE" "$CONTEXT" "$OURS" ;;
  esac
  look || fail kube.silent "$CONTEXT"
  ((${#DEPLOYED[@]} > 0)) || fail run.nothing "$NAMESPACE" "$CONTEXT" "$TARGET_OPTION"
  ((${#IDLE[@]} < ${#DEPLOYED[@]})) || fail run.zero "$CONTEXT" "$NAMESPACE"
  tls_find || fail kube.silent "$CONTEXT"
  if tls_required; then
    command -v curl >/dev/null || fail curl.missing
  elif [[ $USERS == required ]]; then
    fail run.users.plain
  fi
}

main() {
  local deadline name
  begin run '--kind --minikube' '--cluster --context --timeout' "$@"
  target_choose || exit
  target_say
  target_answers || exit "$EXIT_ERROR"
  WORK=$(mktemp -d)
  trap finish EXIT
  deadline=$((SECONDS + ${OPT[--timeout]:-120}))
  there
  await_ready "$deadline"
  say run.ready $((${#DEPLOYED[@]} - ${#IDLE[@]}))
  ((${#IDLE[@]} == 0)) || say run.idles "${IDLE[*]}"
  ! tls_required || operator_fetch
  initialise "$deadline"
  await_leader "$deadline"
  say run.leader "$LEADER"
  [[ $USERS != required ]] || users_enable "$deadline"
  if ! await_health "$deadline"; then
    show_nodes
    for name in "${UNWELL[@]}"; do complain run.unwell "$name"; done
    exit "$EXIT_ERROR"
  fi
  addresses
  show_nodes
  if [[ $TLS == all ]]; then
    say run.tls "$CONTEXT"
  elif [[ $WAY != nodeport ]]; then
    # The API server's proxy is offered only if it was of use.
    if ((${#BASE[@]} == 0)); then say run.proxy "$CONTEXT" "$NAMESPACE" "$CONTEXT" "$NAMESPACE"; else say run.forward "$CONTEXT" "$NAMESPACE"; fi
  fi
  name=$(printf '%s\n' "${!ADDRESS[@]}" | grep -e '^client' -e '-client$' | sort | head -n 1 || true)
  if [[ -n $name && $TLS != all ]]; then say run.page "${ADDRESS[$name]}"; else say run.page.kube "$CONTEXT"; fi
  current_warn
  say run.next "$TARGET_OPTION" "$TARGET_OPTION" "$TARGET_OPTION"
}

main "$@"
