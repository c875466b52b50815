# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# Who votes in a cluster of version 1, whose log has no configuration. The acceptors'
# disks know it since the network was initialised; the ConfigMap only says it, and may
# be wrong; a node has the list that the ConfigMap had when the node started.

VOTERS=''            # the acceptors of the network as their disks say, "" if none does
declare -gA LISTS=() # of each node that tells: the acceptors that it was started with
MISLED=()            # nodes that were started with other acceptors than VOTERS

_OF_ANOTHER_LIST='the disk was made for the acceptors \[[^]]*\], the configuration says \[([^]]*)\]'

# list_of TEXT sets REPLY to the ids in it, sorted, with commas between them.
list_of() {
  local -a ids
  read -r -a ids <<<"${1//[,\"\']/ }"
  REPLY=''
  ((${#ids[@]} == 0)) || REPLY=$(printf '%s\n' "${ids[@]}" | LC_ALL=C sort -u | tr '\n' ,)
  REPLY=${REPLY%,}
}

# voters_find asks the nodes that run, and fills in VOTERS, LISTS and MISLED. It
# fails unless VOTERS is known, or every acceptor says that it never voted.
voters_find() {
  local name asked=0 answered=0
  local -a lost=()
  VOTERS='' LISTS=() MISLED=()
  look || { complain pending.silent "$CONTEXT"; return 1; }
  for name in ${DEPLOYED[@]+"${DEPLOYED[@]}"}; do
    if [[ ${ROLES[$name]-} == acceptor ]]; then
      asked=$((asked + 1))
      ! _acceptor_tells "$name" || answered=$((answered + 1))
    fi
  done
  [[ -n $VOTERS ]] || { ((asked > 0 && asked == answered)); return; }
  for name in "${DEPLOYED[@]}"; do
    case ${ROLES[$name]-} in
      proposer) _proposer_tells "$name" || true ;;
      learner) _learner_tells "$name" ;;
      # It does not tell its list; with a wrong one it never hears which cluster this is.
      client) ! node_get "$name" /health || [[ -n ${JSON[.cluster]-?} ]] || lost+=("$name") ;;
    esac
  done
  for name in "${DEPLOYED[@]}"; do
    [[ -z ${LISTS[$name]-} || ${LISTS[$name]} == "$VOTERS" ]] || MISLED+=("$name")
  done
  MISLED+=(${lost[@]+"${lost[@]}"})
}

# _acceptor_tells NAME fails without an answer.
_acceptor_tells() {
  local i=0 found=''
  [[ " ${IDLE[*]-} " != *" $1 "* ]] && node_ask POST "$1" /survey 6 '{}' && json_parse "$ANSWER" || return 1
  while json_get ".stores.$i.acceptor"; do
    found+=" $REPLY" i=$((i + 1))
  done
  list_of "$found"
  [[ -z $REPLY ]] || VOTERS=$REPLY
  [[ ! ${JSON[.why]-} =~ $_OF_ANOTHER_LIST ]] || { list_of "${BASH_REMATCH[1]}"; LISTS[$1]=$REPLY; }
}

_proposer_tells() {
  local i=0 found=''
  [[ " ${IDLE[*]-} " != *" $1 "* ]] && node_get "$1" /leader || return 1
  while json_get ".acceptors.$i.node"; do
    found+=" $REPLY" i=$((i + 1))
  done
  list_of "$found"
  LISTS[$1]=$REPLY
}

# _learner_tells NAME: with a wrong list a learner ends, and says why in its log.
_learner_tells() {
  local log
  [[ " ${PENDING[*]-} " == *" $1 "* ]] || return 0
  log=$(kube logs "deployment/$1" --tail=10 --request-timeout=10s 2>/dev/null) || return 0
  [[ ! $log =~ $_OF_ANOTHER_LIST ]] || { list_of "${BASH_REMATCH[1]}"; LISTS[$1]=$REPLY; }
}

# voters_check refuses an overlay with other acceptors than those of the network,
# and says where a wrong list is: in the ConfigMap, and in which nodes.
voters_check() {
  local there want name known=yes
  ((CONFIG_AT == 0)) || return 0 # the lists are only seeds
  there=$(kube get configmap paxos-config --ignore-not-found -o 'jsonpath={.data.PAXOS_ACCEPTORS}') || return 1
  list_of "$there"
  there=$REPLY
  setting_of "$WORK/rest.yaml" PAXOS_ACCEPTORS
  list_of "$REPLY"
  want=$REPLY
  [[ -n $there && -n $want ]] || return 0
  voters_find || known=''
  json_show "$there"
  there=$REPLY
  if [[ -z $VOTERS ]]; then
    # Who votes may change until the network is initialised.
    [[ $there != "$want" && -z $known ]] || return 0
    complain voters.unknown "$there" "$want"
    return "$EXIT_ERROR"
  fi
  [[ $there == "$VOTERS" ]] || complain voters.map "$there" "$VOTERS"
  for name in ${MISLED[@]+"${MISLED[@]}"}; do
    if [[ -n ${LISTS[$name]-} ]]; then complain voters.node "$name" "${LISTS[$name]}"; else complain voters.lost "$name"; fi
  done
  [[ $want != "$VOTERS" ]] || return 0
  complain voters.fixed "$VOTERS" "$want"
  return "$EXIT_USAGE"
}

# voters_restart starts nodes with a wrong list again, now that the ConfigMap has the
# right one. They serve nobody, so that nobody waits for them.
voters_restart() {
  local name
  local -a again=() go=()
  for name in ${MISLED[@]+"${MISLED[@]}"}; do
    [[ " ${STAY[*]-} " != *" $name "* ]] || again+=("deployment/$name")
  done
  for name in ${GO[@]+"${GO[@]}"}; do
    if [[ " ${MISLED[*]-} " == *" $name "* ]]; then DOWN+=("$name"); else go+=("$name"); fi
  done
  GO=(${go[@]+"${go[@]}"})
  ((${#again[@]} > 0)) || return 0
  say voters.again "${again[*]#deployment/}"
  kube rollout restart "${again[@]}" >/dev/null || { complain apply.failed; return 1; }
}
