#!/usr/bin/env bash
# From nothing to ten running nodes, and from one version to the next: makes the
# cluster if there is none, builds and loads the image, applies the manifests,
# waits. What is there already stays as it is; a second run changes nothing.
#
#   deploy-paxos-k8s.sh [--kind|--minikube|--context NAME]   (--help: the rest)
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
# shellcheck source=lib/volumes.sh
source "$LIB/volumes.sh"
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
# shellcheck source=lib/members.sh
source "$LIB/members.sh"
# shellcheck source=lib/turns.sh
source "$LIB/turns.sh"
# shellcheck source=lib/apply.sh
source "$LIB/apply.sh"
# shellcheck source=lib/paxosctl.sh
source "$LIB/paxosctl.sh"
# shellcheck source=lib/certificates.sh
source "$LIB/certificates.sh"
# shellcheck source=lib/machines.sh
source "$LIB/machines.sh"

WORK=''

finish() {
  trap '' INT TERM
  progress_end
  kind_undo || true
  current_restore || true
  forwards_end
  [[ -z $WORK ]] || rm -rf -- "$WORK"
}

# namespace_ready checks whose namespace it is, and waits while an old one goes.
namespace_ready() {
  kube_namespace || { complain kube.silent "$CONTEXT"; return 1; }
  if [[ $REPLY == leaving ]]; then
    say deploy.leaving "$NAMESPACE"
    kube_wide wait --for=delete "namespace/$NAMESPACE" --timeout="${PATIENCE}s" >/dev/null || fail deploy.stuck "$NAMESPACE" "$CONTEXT"
    REPLY=absent
  fi
  case $REPLY in
    foreign)
      complain kube.foreign "$NAMESPACE" "$CONTEXT" "$OURS"
      return 1
      ;;
    absent)
      kube_wide apply -f "$WORK/namespace.yaml" >/dev/null || { complain apply.failed; return 1; }
      say deploy.namespace "$NAMESPACE"
      CHANGED=$((CHANGED + 1))
      ;;
  esac
}

# image_ready sees to it that the nodes have the image, or can get it.
image_ready() {
  if [[ $ENGINE == other ]]; then
    say deploy.pulled "$CONTEXT" "${IMAGE:-$OVERLAY}"
    return
  fi
  if [[ -z $IMAGE ]]; then
    image_build || return
  elif ! docker image inspect "$IMAGE" >/dev/null 2>&1; then
    say deploy.pulled "$CONTEXT" "$IMAGE"
    return
  fi
  image_load
}

main() {
  begin deploy '--kind --minikube --force --renew' '--cluster --context --overlay --image --timeout --tls --add' "$@"
  added_check
  exit_on INT 130 'progress_end; complain deploy.interrupted'
  PATIENCE=${OPT[--timeout]:-300} IMAGE=${OPT[--image]-}
  target_choose || exit
  target_say
  command -v kubectl >/dev/null || fail kube.nokubectl
  case ${OPT[--overlay]+given}$ENGINE in
    given*) overlay_find "${OPT[--overlay]}" ;;
    minikube) overlay_find minikube ;;
    kind) overlay_find kind ;;
    *) usage deploy.nooverlay "$CONTEXT" ;;
  esac
  WORK=$(mktemp -d)
  # kind of the repository runs in another directory.
  [[ $WORK == /* ]] || WORK=$PWD/$WORK
  current_keep
  trap finish EXIT
  # Before anything is made: what is wrong with the overlay is wrong already.
  if [[ $ENGINE != other && -z $IMAGE ]]; then
    IMAGE=paxos:local
    render
    IMAGE=''
  else
    render
  fi
  tls_check
  engine_there
  kube_config
  engine_up
  current_adopt
  kube_skew
  kube_namespace || fail kube.silent "$CONTEXT"
  [[ $REPLY != foreign ]] || fail kube.foreign "$NAMESPACE" "$CONTEXT" "$OURS"
  image_ready
  render
  namespace_ready
  tls_plan
  open_plan
  if is_compact; then
    machines_plan
  else
    members_plan
    seeds_check
  fi
  volumes_sweep
  volumes_check
  key_make
  certificates_make
  say deploy.apply "$OVERLAY" "$CONTEXT"
  for STEP in "${STEPS[@]}"; do
    ((${#STEPS[@]} == 1)) || say "tls.step.$STEP"
    [[ $STEP == off && ${#STEPS[@]} == 1 && -z $STAYS_OPEN ]] || render
    TLS=$STEP
    if is_compact; then
      machines_apply
    else
      apply_all
      awaited
    fi
    await_ready $((SECONDS + PATIENCE)) "${AWAITED[@]}"
    tls_lower
  done
  certificates_drop
  if [[ -n $STARTED ]]; then await_alive $((SECONDS + PATIENCE)); fi
  if ((CHANGED == 0)); then say deploy.same "${#AWAITED[@]}"; else say deploy.done "$CHANGED" "${#AWAITED[@]}"; fi
  ((${#MUTE[@]} == 0)) || complain deploy.mute "${MUTE[*]}" "$CONTEXT"
  [[ -z $STAYS_OPEN ]] || say tls.open
  current_warn
  say deploy.next "$TARGET_OPTION" "$TARGET_OPTION"
  members_next
}

# awaited sets AWAITED to the nodes that will be ready.
awaited() {
  local name
  AWAITED=()
  for name in "${NAMES[@]}"; do
    [[ " ${MUTE[*]-} " == *" $name "* ]] || AWAITED+=("$name")
  done
}

# await_alive DEADLINE waits until every node answers under its own name: after a
# start of the host, what the cluster says of pods is of before it.
await_alive() {
  local name list
  while :; do
    list=''
    for name in "${AWAITED[@]}"; do
      [[ " ${IDLE[*]-} " == *" $name "* ]] || { node_get "$name" /health && [[ ${JSON[.node]-} == "$name" ]]; } || list+="${list:+, }$name"
    done
    [[ -n $list ]] || break
    text deploy.alive "$list"
    progress "$REPLY"
    ((SECONDS < $1)) || { progress_end; complain deploy.alive "$list"; return 1; }
    sleep 1
  done
  await_ready "$1" "${AWAITED[@]}"
}

main "$@"
