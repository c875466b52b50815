# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# Which acceptors and learners are deployed. The overlay names those that a network
# begins with; later its configuration decides. A node that the overlay lacks is a copy
# of the overlay's first one of that role. Nothing is ever deleted here.

ADDED=()    # what --add names
COPIED=()   # deployed, and not in the overlay
LEFT_OUT=() # in the overlay, and not deployed
LOST=()     # acceptors that are members and have no claim
HEALS=''    # not empty if an acceptor's new disk is taken in by itself
BUDGETS=''  # NAME=NUMBER of the disruption budgets that the overlay cannot know
_OVERLAID=() # the overlay's own nodes

# added_check reads --add.
added_check() {
  local name
  [[ -n ${OPT[--add]+given} ]] || return 0
  IFS=, read -r -d '' -a ADDED < <(printf '%s\0' "${OPT[--add]}")
  for name in "${ADDED[@]-}"; do
    is_member_id "$name" || { shown "$name"; usage members.bad "$REPLY"; }
  done
}

# members_plan asks the cluster, and settles what render makes of the overlay.
members_plan() {
  local name claims changed=''
  local -a whole=() wanted=()
  local -A unwell=()
  _OVERLAID=("${NAMES[@]}")
  look || { complain pending.silent "$CONTEXT"; return 1; }
  shape_check
  claims=$(kube get persistentvolumeclaims -l role -o name) || return 1
  claims=${claims//persistentvolumeclaim\//} claims=" ${claims//$'\n'/ } "
  for name in ${DEPLOYED[@]+"${DEPLOYED[@]}"}; do
    if ! is_member_id "$name" || [[ " ${IDLE[*]-} " == *" $name "* ]]; then continue; fi
    node_get "$name" /health || continue
    configuration_take
    [[ ${JSON[.status]-} == ok ]] || unwell[$name]=yes
  done
  while IFS= read -r name; do
    ! is_member_id "$name" || [[ " ${NAMES[*]} " == *" $name "* ]] || changed=yes
  done <<<"${claims// /$'\n'}"
  while IFS= read -r name; do
    is_member_id "$name" || continue
    if _is_wanted "$name"; then
      wanted+=("$name")
      [[ " ${NAMES[*]} " == *" $name "* ]] || COPIED+=("$name")
    elif [[ " ${NAMES[*]} " == *" $name "* ]]; then
      LEFT_OUT+=("$name")
    fi
    [[ $name == acceptor* && ${LISTED[$name]-} == member ]] || continue
    if [[ $claims != *" $name "* ]]; then LOST+=("$name"); elif [[ -z ${unwell[$name]-} ]]; then whole+=("$name"); fi
  done < <(printf '%s\n' "${NAMES[@]}" "${DEPLOYED[@]-}" "${ADDED[@]-}" "${!LISTED[@]}" "${claims// /$'\n'}" |
    LC_ALL=C sort -uV)
  setting_of "$WORK/rest.yaml" PAXOS_HEAL_AFTER
  ((CONFIG_AT == 0 || ${#whole[@]} < CONFIG_QUORUM)) || [[ $REPLY =~ ^(0+[hms]*)+$ ]] || HEALS=yes
  ((${#COPIED[@]} == 0)) || say members.copied "${COPIED[*]}"
  ((${#LEFT_OUT[@]} == 0)) || say members.out "${LEFT_OUT[*]}"
  _budgets
  [[ -z ${COPIED[*]-}${LEFT_OUT[*]-}$BUDGETS ]] || render
}

# seeds_check refuses an overlay with other first acceptors than the ConfigMap has, unless the members are in
# the log, or every acceptor waits to be initialised.
seeds_check() {
  local there want name waiting=''
  ((CONFIG_AT == 0)) || return 0
  there=$(kube get configmap paxos-config --ignore-not-found -o 'jsonpath={.data.PAXOS_ACCEPTORS}') || return 1
  _sorted "$there"
  there=$REPLY
  setting_of "$WORK/rest.yaml" PAXOS_ACCEPTORS
  _sorted "$REPLY"
  want=$REPLY
  [[ -n $there && -n $want && $there != "$want" ]] || return 0
  for name in ${DEPLOYED[@]+"${DEPLOYED[@]}"}; do
    [[ ${ROLES[$name]-} == acceptor ]] || continue
    waiting=''
    [[ " ${IDLE[*]-} " != *" $name "* ]] || break
    node_get "$name" /health || break
    [[ ${JSON[.status]-} == waiting ]] || break
    waiting=yes
  done
  [[ -z $waiting ]] || return 0
  printable "$there"
  complain members.seeds "$REPLY" "$want"
  return "$EXIT_ERROR"
}

# _sorted TEXT sets REPLY to the ids in it, sorted, with commas between them.
_sorted() {
  local -a ids
  read -r -a ids <<<"${1//[,\"\']/ }"
  REPLY=$(printf '%s\n' "${ids[@]-}" | LC_ALL=C sort -u | tr '\n' ,)
  REPLY=${REPLY%,}
}

# _is_wanted NAME, with claims and changed, succeeds if the node is to run. Where nobody
# tells the configuration, a claim beyond the overlay shows that the members have changed.
_is_wanted() {
  [[ " ${ADDED[*]-} " != *" $1 "* && -z ${LISTED[$1]-} ]] || return 0
  [[ " ${DEPLOYED[*]-} " != *" $1 "* || " ${IDLE[*]-} " == *" $1 "* ]] || return 0
  ((CONFIG_AT == 0)) || return 1
  [[ $claims != *" $1 "* ]] || return 0
  [[ " ${NAMES[*]} " == *" $1 "* && (-z $changed || " ${DEPLOYED[*]-} " == *" $1 "*) ]]
}

# _budgets, with wanted, sets BUDGETS. Kubernetes counts ready pods, and a node that is no
# member is ready: so a budget is the number of all pods, less the members that may fail.
_budgets() {
  local name acceptors=0 seeds=0 outside=0 spare=$CONFIG_SPARE
  for name in "${NAMES[@]}"; do [[ $name != acceptor* ]] || seeds=$((seeds + 1)); done
  for name in ${wanted[@]+"${wanted[@]}"}; do
    if [[ $name == acceptor* ]]; then
      acceptors=$((acceptors + 1))
    elif is_outside "$name"; then
      outside=$((outside + 1))
    fi
  done
  ((CONFIG_AT > 0)) || spare=$((acceptors == seeds ? (seeds - 1) / 2 : acceptors > 2))
  ((acceptors == seeds && spare == (seeds - 1) / 2)) || BUDGETS="acceptors=$((acceptors - spare))"
  ((outside == 0)) || BUDGETS+=" learners=$((outside + 1))"
}

# members_render writes the plan into the rendered overlay.
members_render() {
  local name model copies=''
  [[ -n ${COPIED[*]-}${LEFT_OUT[*]-}$BUDGETS ]] || return 0
  for name in ${COPIED[@]+"${COPIED[@]}"}; do
    for model in "${_OVERLAID[@]}" ''; do [[ $model != "${name%%[0-9]*}"[0-9]* ]] || break; done
    [[ -n $model ]] || { complain members.nomodel "$name"; return 1; }
    copies+=" $name=$model"
  done
  COPIES=$copies OUT=" ${LEFT_OUT[*]-} " BUDGETS=$BUDGETS awk "$_MEMBERS" "$WORK/all.yaml" >"$WORK/step.yaml" &&
    mv -- "$WORK/step.yaml" "$WORK/all.yaml"
}

# A node's objects are named by its id, its Certificate by paxos-tls-ID. A copy's NodePort
# is as far from its model's as its number is, up to 99.
# shellcheck disable=SC2016 # awk's own dollars
_MEMBERS='
function number(id) { sub(/^[a-z]+/, "", id); return id + 0 }
function renamed(s, from, to,  at, done) {
  while (at = index(s, from)) {
    done = done substr(s, 1, at - 1) (substr(s, at + length(from), 1) ~ /[0-9]/ ? from : to)
    s = substr(s, at + length(from))
  }
  return done s
}
function put(from, to,  i, s, port) {
  if (documents++) print "---"
  for (i = 1; i <= lines; i++) {
    s = to == "" ? doc[i] : renamed(doc[i], from, to)
    if (to != "" && s ~ /^    nodePort: /) {
      if (number(to) > 99) continue
      port = s; sub(/^.*: /, "", port)
      s = "    nodePort: " (port + number(to) - number(from))
    }
    if (kind == "PodDisruptionBudget" && name in budget && s ~ /^  minAvailable: /) s = "  minAvailable: " budget[name]
    print s
  }
}
function flush(  i, pair) {
  if (!lines) return
  sub(/^paxos-tls-/, "", name)
  if (name == "" || !index(ENVIRON["OUT"], " " name " ")) put("", "")
  for (i = 1; i <= copies; i++) if (split(copy[i], pair, "=") && pair[2] == name) put(name, pair[1])
  lines = 0; kind = name = ""
}
BEGIN {
  copies = split(ENVIRON["COPIES"], copy, " ")
  for (n = split(ENVIRON["BUDGETS"], list, " "); n; n--) if (split(list[n], two, "=")) budget[two[1]] = two[2]
}
/^---/ { flush(); next }
{
  if ($0 ~ /^kind: /) kind = $2
  if ($0 ~ /^[^ ]/) top = $1
  if (top == "metadata:" && $0 ~ /^  name: /) name = $2
  doc[++lines] = $0
}
END { flush() }
'

# members_next says how nodes that were added become members.
members_next() {
  local name
  local -a waiting=()
  for name in ${ADDED[@]+"${ADDED[@]}"}; do ! is_outside "$name" || waiting+=("$name"); done
  ((${#waiting[@]} == 0)) || say members.next "${waiting[*]}" "$CONTEXT"
}
