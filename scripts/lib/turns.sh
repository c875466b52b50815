# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# Whose turn it is in an upgrade: what is down already comes first, since it has
# nothing to lose, and what runs is stopped only while the others can do without
# it. A new version that does not work then costs one node, and no quorum.

STAY=() # the Deployments whose pods stay as they are
DOWN=() # those that do not run, or never became ready
BACK=() # those that were scaled to zero, and come back
GO=()   # those that run, and must be stopped
MUTE=() # acceptors that do not vote and do not heal: nobody waits for them
LACK='' # why a node cannot be missed now

# What decides whether a pod is replaced.
# shellcheck disable=SC2016 # the template's own dollars
_TURN='{{define "one"}}{{.kind}}/{{.metadata.name}}|{{.spec.replicas}}|{{printf "%q" (print .spec.template)}}{{"\n"}}{{end}}{{if eq .kind "List"}}{{range .items}}{{template "one" .}}{{end}}{{else}}{{template "one" .}}{{end}}'

# turns NAME… sorts Deployments that are there already into STAY, DOWN and GO.
turns() {
  local name is was
  local -a FILES=()
  local -A live=() next=()
  STAY=() DOWN=() BACK=() GO=() MUTE=()
  (($# > 0)) || return 0
  files_of "$@"
  FILES=("${FILES[@]/#/--filename=}")
  lines_of live get "${FILES[@]}" --ignore-not-found -o "go-template=$_TURN" || return 1
  # The API server's own defaults are in its answer, as they are in what is there.
  lines_of next apply "${FILES[@]}" --dry-run=server -o "go-template=$_TURN" || { complain apply.failed; return 1; }
  look || { complain pending.silent "$CONTEXT"; return 1; }
  for name in "$@"; do
    [[ " ${LOST[*]-} " == *" $name "* ]] || ! _mute "$name" || MUTE+=("$name")
    was=${live[Deployment/$name]#*|} is=${next[Deployment/$name]#*|}
    [[ ${was%%|*} != 0 || ${is%%|*} == 0 ]] || BACK+=("$name")
    if [[ ${is#*|} == "${was#*|}" && (${is%%|*} != 0 || ${was%%|*} == 0) ]]; then
      STAY+=("$name")
    elif _down "$name"; then
      DOWN+=("$name")
    else
      GO+=("$name")
    fi
  done
}

# _mute NAME succeeds if it is an acceptor that will not vote by itself.
_mute() {
  [[ ${ROLES[$1]-} == acceptor && " ${PENDING[*]-} " == *" $1 "* ]] || return 1
  node_get "$1" /health && _stays_mute "$1"
}

# _stays_mute NAME, with its /health in JSON, succeeds if waiting does not make it vote.
# A disk that is whole and foreign never heals, nor does one that has left.
_stays_mute() {
  case ${JSON[.status]-} in
    mute) [[ -z $HEALS || ${JSON[.state.damaged]-} != true && ${JSON[.state.standing]-} != blank ]] ;;
    waiting) [[ -z $HEALS && -n ${LISTED[$1]-} ]] ;;
    left) [[ -n ${LISTED[$1]-} ]] ;;
    *) return 1 ;;
  esac
}

# _down NAME succeeds if nothing is lost with what there is of a node.
_down() {
  [[ " ${IDLE[*]-} " != *" $1 "* ]] || return 0
  [[ " ${PENDING[*]-} " == *" $1 "* ]] || return 1
  # A pod may work that is not called ready.
  ! node_get "$1" /health || [[ ${JSON[.status]-} != ok ]]
}

# may_go NAME DEADLINE waits until a node can be missed; it fails, having told
# why, if it cannot.
may_go() {
  local role=${ROLES[$1]-}
  [[ $role == acceptor || $role == learner ]] || return 0
  while :; do
    if ! look; then
      text pending.silent "$CONTEXT"
      LACK=$REPLY
    elif "_spare_$role" "$1"; then
      progress_end
      return 0
    elif [[ -n ${OPT[--force]-} ]]; then
      progress_end
      complain turn.forced "$1" "$LACK"
      return 0
    fi
    text turn.waiting "$1" "$LACK"
    progress "$REPLY"
    ((SECONDS < $2)) || break
    sleep 1
  done
  progress_end
  complain turn.refused "$1" "$LACK"
  return 1
}

# _spare_acceptor NAME succeeds if every other acceptor that can vote does, and the
# leader hears it; or if this one does not vote, as before initialisation. One that
# heals is waited for; one that stays mute is no reason to wait.
_spare_acceptor() {
  local name i=0 leader='' heard=' ' needed votes=0 mute=''
  local -a others=()
  LACK=''
  if node_get "$1" /health; then
    [[ ! ${JSON[.status]-} =~ ^(waiting|mute|left)$ ]] || return 0
    _settled || return 1
  fi
  for name in "${DEPLOYED[@]}"; do
    [[ ${ROLES[$name]-} == proposer && " ${IDLE[*]-} " != *" $name "* ]] || continue
    if node_get "$name" /leader && [[ ${JSON[.leading]-} == true ]]; then
      leader=$name
      break
    fi
  done
  while [[ -n $leader ]] && json_get ".acceptors.$i.node"; do
    printable "$REPLY"
    [[ $REPLY == "$1" ]] || others+=("$REPLY")
    [[ ${JSON[.acceptors.$i.answering]-} != true ]] || heard+="$REPLY "
    i=$((i + 1))
  done
  ((i > 0)) || { text turn.noleader; LACK=$REPLY; return 1; }
  needed=$((CONFIG_AT > 0 ? CONFIG_QUORUM : i / 2 + 1))
  # A leader counts an acceptor for a moment longer than it hears it.
  for name in ${others[@]+"${others[@]}"}; do
    node_get "$name" /health || JSON=()
    if _stays_mute "$name" && [[ " ${MOVING[*]-} " != *" $name "* ]]; then
      mute+="${mute:+, }$name"
    elif [[ $heard != *" $name "* ]]; then
      text turn.unheard "$leader" "$name"
      LACK+="${LACK:+, }$REPLY"
    elif [[ ${JSON[.status]-} == ok ]]; then
      votes=$((votes + 1))
    else
      text run.silent
      [[ -z ${JSON[.status]-} ]] || printable "${JSON[.status]}"
      LACK+="${LACK:+, }$name: $REPLY"
    fi
  done
  [[ -z $LACK ]] || return 1
  [[ -z $mute ]] || ((votes >= needed)) || { progress_end; complain turn.pause "$1" "$mute"; }
}

# _settled, with a member's /health in JSON, fails while a change of members needs those
# who leave as well as those who come.
_settled() {
  json_get .configuration.before.number || return 0
  text turn.changing
  LACK=$REPLY
  return 1
}

# _spare_learner NAME succeeds if all other members among the learners are ready, or this
# one is not, or is no member.
_spare_learner() {
  local name
  LACK=''
  [[ " ${PENDING[*]-} ${IDLE[*]-} " != *" $1 "* ]] || return 0
  if ((CONFIG_AT > 0)) && node_get "$1" /health; then
    configuration_take
    ! is_outside "$1" || return 0
    _settled || return 1
  fi
  for name in "${DEPLOYED[@]}"; do
    [[ $name != "$1" && ${ROLES[$name]-} == learner ]] || continue
    ! is_outside "$name" || continue
    if [[ " ${IDLE[*]-} " == *" $name "* ]]; then
      text run.idle
      LACK+="${LACK:+, }$name: $REPLY"
    elif [[ " ${PENDING[*]-} " == *" $name "* ]]; then
      LACK+="${LACK:+, }$name: ${WHY[$name]}"
    fi
  done
  [[ -z $LACK ]]
}
