# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# What the cluster says of itself, for people. All text of a node passes
# through json_show: it may have come from anybody.

PAGE=2000 # values or keys asked for at once

# field PATH [DEFAULT] sets REPLY to what the parsed answer has there, fit to
# be shown.
field() {
  json_get "$1" || REPLY=${2--}
  [[ -n $REPLY ]] || REPLY=${2--}
  json_show "$REPLY"
}

# fields PATH… sets the list F to what is there.
fields() {
  local path
  F=()
  for path; do
    field "$path"
    F+=("$REPLY")
  done
}

# ballot PATH sets REPLY to the whole ballot there, as the nodes write it: 7.proposer1, or 1:8.proposer2 after a change
# of members.
ballot() {
  local config=${JSON[$1.config]:-0}:
  REPLY=-
  [[ -z ${JSON[$1.proposer]-} ]] || json_show "${config#0:}${JSON[$1.number]-}.${JSON[$1.proposer]}"
}

# get NAME PATH [FIRST NEXT] asks a node; it says why, and returns the exit code, when
# there is no good answer. Of a long list, json_rows reads the objects if their first
# field is FIRST, and NEXT the one behind the list; else ROWS is empty.
get() {
  local BODY='' name=$1
  ROWS=()
  request "$(patience)" GET "${BASE[$name]}$2"
  if ((FAILED == 0)) && [[ $STATUS == 2* ]]; then
    [[ -z ${3-} ]] || ! json_rows "$3" "$4" "$ANSWER" || return 0
    ROWS=()
    ! json_parse "$ANSWER" || return 0
  fi
  ((FAILED == 0)) || STATUS=000
  why "$STATUS" "$ANSWER"
  printf '%s: %s\n' "$name" "$REPLY" >&2
  code_of "$STATUS"
}

# note prints what is about the answer and not the answer.
note() {
  if [[ -n $MENU ]]; then say "$@"; else complain "$@"; fi
}

show_values() {
  local name=$1 slot=${FROM:-1} position=0 shown=0 limit i query more='' learner count stale=''
  local -a rows=(slot more)
  [[ -z $MENU ]] || rows=() # long values are cut there
  while :; do
    limit=$PAGE
    [[ -z $MENU ]] || limit=20
    [[ -z $LIMIT ]] || ((LIMIT - shown >= limit)) || limit=$((LIMIT - shown))
    ((limit > 0)) || break
    query="limit=$limit"
    # --slot waits for a slot; pages are read from a place on.
    if [[ -n $SLOT ]]; then
      query+="&slot=$SLOT"
      [[ -z $TIMEOUT ]] || query+="&timeout=${TIMEOUT}s"
    else
      query+="&from=$slot&position=$position"
    fi
    get "$name" "/read?$query" ${rows[@]+"${rows[@]}"} || {
      i=$?
      [[ ${JSON[.type]-} != urn:paxos:not-applied-yet ]] || i=$EXIT_NOT_FOUND
      return "$i"
    }
    show_rows
    for ((i = ${#ROWS[@]}; i < limit; i++)); do
      json_get ".values.$i.slot" || break
      show_value "$i"
    done
    shown=$((shown + i))
    field .learner
    learner=$REPLY
    field .count
    count=$REPLY
    field .consistency
    [[ $REPLY != stale || -n $SLOT ]] || stale=1
    json_get .more || true
    more=$REPLY
    # Values that come without an end to the page would be read for ever.
    [[ $more == true && $i != 0 && -z $SLOT ]] || break
    fields .next.slot .next.position
    slot=${F[0]} position=${F[1]}
    [[ -z $MENU ]] || { ask read.more && [[ -z $LINE ]]; } || break
  done
  [[ -n ${learner-} ]] || return 0
  if ((shown == 1)); then note read.end.one "$shown" "$count" "$learner"; else note read.end "$shown" "$count" "$learner"; fi
  [[ -z $stale ]] || note read.stale
}

# show_rows prints the values in ROWS as show_value does, all at once.
show_rows() {
  local LC_ALL=C tab=$'\t'
  ((${#ROWS[@]} > 0)) || return 0
  local -a rows=("${ROWS[@]#\"slot\":\"}")
  rows=("${rows[@]/\",\"position\":/.}")
  printf '%s\n' "${rows[@]/,\"value\":/$tab}"
}

# show_value INDEX prints slot.position, a tab, and the value as a JSON string.
show_value() {
  local at value
  fields ".values.$1.slot" ".values.$1.position"
  at=${F[0]}.${F[1]}
  json_get ".values.$1.value" || true
  value=$REPLY
  if [[ -n $MENU ]] && ((${#value} > 400)); then
    # Cut before anything else: a cut may end in half an escape, which is
    # harmless, while a terminal full of one value is not.
    json_show "${value::300}"
    value=$REPLY
    text read.cut "${#value}"
    printf '%s\t"%s"%s\n' "$at" "$value" "$REPLY"
    return
  fi
  json_show "$value"
  printf '%s\t"%s"\n' "$at" "$REPLY"
}

show_clients() {
  local FOUND name
  nodes_of client
  fetch /livez ${FOUND[@]+"${FOUND[@]}"}
  list_nodes
}

# list_nodes numbers the nodes in FOUND, and says which do not answer.
list_nodes() {
  local i name
  for i in "${!FOUND[@]}"; do
    name=${FOUND[i]} REPLY=''
    [[ ${STATUSES[$name]} == 200 ]] || text status.unreachable
    [[ -z $REPLY ]] || paint 31 "$REPLY"
    printf '  %2d  %-11s %s %s\n' $((i + 1)) "$name" "${BASE[$name]#http://}" "$REPLY"
  done
}

# show_status NAME summarises a client service's /health.
show_status() {
  get "$1" /health || return
  field .node "$1"
  say status.node "$REPLY" "${BASE[$1]#http://}"
  show_serving
  show_contact
  fields .state.pending .state.unknown
  say status.commands "${F[@]}"
  show_health_command "$1"
}

# show_serving prints the node's own judgement.
show_serving() {
  local status=${JSON[.status]-} serving=${JSON[.serving]-} why
  json_plain "${JSON[.why]:-${status:--}}"
  why=$REPLY
  if [[ $serving != true || ${status:-ok} != ok ]]; then
    text status.serving.no "$why"
    paint 31 "$REPLY"
  elif [[ ${JSON[.state.contact.full]-} == true ]]; then
    text status.serving.full
    paint 33 "$REPLY"
  else
    text status.serving.yes
    paint 32 "$REPLY"
  fi
  printf '%s\n' "$REPLY"
}

# show_contact prints the leader that the client service reaches. The field
# state.leader is only the last leader that it knew, which may be gone.
show_contact() {
  fields .state.contact.leader .state.contact.via .state.leader
  if [[ ${F[0]} != - && ${F[1]} != - ]]; then
    say status.leader.via "${F[0]}" "${F[1]}"
  elif [[ ${F[0]} != - ]]; then
    say status.leader "${F[0]}"
  elif [[ ${F[2]} != - ]]; then
    say status.leader.last "${F[2]}"
  else
    say status.leader.none
  fi
}

# show_health_command NAME prints how to get all of the node's /health. The script's
# own proxy and forwarded ports end with it, so it names kubectl in their place.
show_health_command() {
  local url=${BASE[$1]}/health command
  if [[ -n $PROXY && $url == "$PROXY"/* ]]; then
    printf -v command 'kubectl --context %q get --raw %q' "$CONTEXT" "/${url#http://*/}"
    say status.raw "$command"
  elif [[ -n $_FORWARD_DIR && -e $_FORWARD_DIR/$1 ]]; then
    printf -v command 'kubectl --context %q -n %q port-forward service/%s 8080:http' "$CONTEXT" "$NAMESPACE" "$1"
    say status.raw.forward "$SCHEME://127.0.0.1:8080/health" "$command"
  elif [[ $url == https:* ]]; then
    # curl would need the user's certificates, whose paths are not known here.
    say status.raw "$url"
  else
    printf -v command 'curl -s %q' "$url"
    say status.raw "$command"
  fi
}

# find_leader sets LEADER to the proposer that says that it leads, of several
# the one with the highest ballot, and RIVAL to another; empty for none.
find_leader() {
  local FOUND name best='' LC_ALL=C
  nodes_of proposer
  LEADER='' RIVAL=''
  fetch /leader ${FOUND[@]+"${FOUND[@]}"}
  for name in ${FOUND[@]+"${FOUND[@]}"}; do
    if [[ ${STATUSES[$name]} != 200 ]] || ! json_parse "${ANSWERS[$name]}"; then continue; fi
    leader_rank || continue
    if [[ $REPLY > $best ]]; then
      RIVAL=$LEADER LEADER=$name best=$REPLY
    else
      RIVAL=$name
    fi
  done
}

show_leader() {
  local FOUND name leads acceptors
  nodes_of proposer
  ((${#FOUND[@]} > 0)) || usage nodes.none proposer PROPOSER
  find_leader
  say leader.head
  for name in "${FOUND[@]}"; do
    if [[ ${STATUSES[$name]} != 200 ]] || ! json_parse "${ANSWERS[$name]}"; then
      why_not "$name" "${STATUSES[$name]}" "${ANSWERS[$name]}"
      printf '%-11s %s\n' "$name" "$REPLY"
      continue
    fi
    fields .leading .phase .leader .acceptors_answering .acceptors_needed .chosen_watermark
    text no
    [[ ${F[0]} != true ]] || text yes
    padded 6 "$REPLY"
    leads=$REPLY
    text leader.acceptors "${F[3]}" "${F[4]}"
    acceptors=$REPLY
    ballot .ballot
    printf '%-11s %s %-11s %-11s %-19s %-13s %s\n' "$name" "$leads" "${F[1]}" "${F[2]}" "$REPLY" "$acceptors" "${F[5]}"
  done
  tell_leader
}

# tell_leader says who find_leader found; nobody is an exit code of its own.
tell_leader() {
  if [[ " ${ROLE[*]} " != *' proposer '* ]]; then
    say nodes.none proposer PROPOSER
    return "$EXIT_NOT_APPLIED"
  fi
  if [[ -z $LEADER ]]; then
    text leader.none
    paint 31 "$REPLY"
    printf '%s\n' "$REPLY"
    return "$EXIT_NOT_APPLIED"
  fi
  text leader.yes "$LEADER" "${BASE[$LEADER]#http://}"
  paint 32 "$REPLY"
  printf '%s\n' "$REPLY"
  [[ -z $RIVAL ]] || say leader.two "$LEADER" "$RIVAL"
}

show_system() {
  local name status details colour good=0
  say system.head
  kube_zero
  fetch /health "${NODES[@]}"
  for name in "${NODES[@]}"; do
    colour=31
    if [[ ${STATUSES[$name]} != 200 ]] || ! json_parse "${ANSWERS[$name]}"; then
      why_not "$name" "${STATUSES[$name]}" "${ANSWERS[$name]}"
      details=$REPLY
      text status.unreachable
      status=$REPLY
    else
      good=$((good + 1))
      field .status
      status=$REPLY
      [[ $status == ok ]] && colour=32 || colour=33
      describe "${ROLE[$name]}"
      details=$REPLY
    fi
    padded 12 "$status"
    paint "$colour" "$REPLY"
    printf '%-11s %-11s %s %s\n' "$name" "${ROLE[$name]}" "$REPLY" "$details"
  done
  say system.sum "$good" "${#NODES[@]}"
  find_leader
  tell_leader || true
  ((good == ${#NODES[@]})) || return "$EXIT_ERROR"
}

# show_members shows what the newest configuration makes of each acceptor and learner.
show_members() {
  local name is
  local -a asked=()
  local -A said=()
  for name in "${NODES[@]}"; do ! is_member_id "$name" || asked+=("$name"); done
  ((${#asked[@]} > 0)) || usage nodes.none acceptor ACCEPTOR
  kube_zero
  fetch /health "${asked[@]}"
  configuration_forget
  for name in "${asked[@]}"; do
    if [[ ${STATUSES[$name]} == 200 ]] && json_parse "${ANSWERS[$name]}"; then
      configuration_take
      json_plain "${JSON[.status]-}${JSON[.why]:+ · ${JSON[.why]}}"
    else
      why_not "$name" "${STATUSES[$name]}" "${ANSWERS[$name]}"
    fi
    said[$name]=$REPLY
  done
  ((CONFIG_AT > 0)) || { note members.none; return "$EXIT_ERROR"; }
  say members.head "$CONFIG_NUMBER" "$CONFIG_QUORUM" "$CONFIG_SPARE"
  while IFS= read -r name; do
    text "members.${LISTED[$name]:-outside}"
    padded 12 "$REPLY"
    is=$REPLY
    text status.unreachable
    printf '%-11s %s %s\n' "$name" "$is" "${said[$name]:-$REPLY}"
  done < <(printf '%s\n' "${asked[@]}" "${!LISTED[@]}" | LC_ALL=C sort -uV)
  [[ -z $CONFIG_CHANGING ]] || say members.changing
}

# describe ROLE sets REPLY to what matters of a node's health: the API's own
# words, which are the same in every language.
describe() {
  local -a paths=()
  local path out=''
  case $1 in
    proposer) paths=(phase leader ballot acceptors_answering acceptors_needed chosen_watermark slots_in_flight) ;;
    acceptor) paths=(standing promise highest chosen_watermark floor) ;;
    learner) paths=(applied_watermark highest_slot_heard) ;;
    client) paths=(leader applied_watermark pending unknown) ;;
  esac
  for path in "${paths[@]}"; do
    if [[ $path == ballot || $path == promise ]]; then ballot ".state.$path"; else field ".state.$path"; fi
    [[ -z $REPLY ]] || out+=" $path=$REPLY"
  done
  if json_get .why && [[ -n $REPLY ]]; then
    json_plain "$REPLY"
    out+=" · $REPLY"
  fi
  REPLY=${out# }
}
