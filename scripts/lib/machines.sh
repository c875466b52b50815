# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# Deploying machines (k8s/overlays/compact). Their StatefulSet replaces one ready pod after the other by itself.

# is_compact succeeds if the rendered overlay has machines.
is_compact() {
  grep -q '^kind: StatefulSet$' "$WORK/all.yaml"
}

# shape_check refuses to deploy machines beside single nodes, or single nodes beside machines: they would find each
# other by gossip, and be two clusters.
shape_check() {
  local name
  for name in ${DEPLOYED[@]+"${DEPLOYED[@]}"}; do
    [[ -n ${ROLES[$name]-} ]] || continue
    if is_compact; then
      [[ $name == *-"${ROLES[$name]}" ]] || usage machines.nodes
    else
      [[ $name != *-"${ROLES[$name]}" ]] || usage machines.there
    fi
  done
}

# machines_plan is members_plan for machines.
machines_plan() {
  ((${#ADDED[@]} == 0)) || usage machines.add
  look || { complain pending.silent "$CONTEXT"; return 1; }
  shape_check
}

# machines_apply is apply_all for machines. It sets AWAITED to their nodes.
machines_apply() {
  local key
  local -a FILES=()
  local -A before=() after=()
  files_of "${NAMES[@]}"
  FILES=("$WORK/namespace.yaml" "$WORK/rest.yaml" "${FILES[@]}")
  prints_of before "${FILES[@]}" && apply_files "${FILES[@]}" && prints_of after "${FILES[@]}" || return 1
  for key in "${!after[@]}"; do
    [[ ${after[$key]} == "${before[$key]-}" ]] || CHANGED=$((CHANGED + 1))
  done
  look || { complain pending.silent "$CONTEXT"; return 1; }
  AWAITED=("${DEPLOYED[@]}")
}

# machines_issue HOSTS makes the certificate "machines", which names the nodes of all machines.
machines_issue() {
  local name
  local -a nodes=()
  while IFS= read -r name; do
    nodes+=("${name##*-}/$name")
  done < <(sed -n -E 's/^  name: ([a-z0-9-]+-(proposer|acceptor|learner|client))$/\1/p' "$WORK/rest.yaml")
  _certs node "${nodes[@]}" --shared machines --host "$1"
}
