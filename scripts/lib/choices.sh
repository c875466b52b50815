# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# What each choice of paxos-client.sh does: a command of paxosctl, and a verdict in the user's language. Each function
# returns paxosctl's exit code. This file runs under bash 3.2.

PAGE=20        # lines that the menu shows at once
MENU_KEYS=1000 # keys that the menu lists at most

# query COMMAND [ARGUMENT…] runs a command that changes nothing.
query() {
  local code=0
  ctl "$@" 2>"$WORK/said" </dev/null || code=$?
  tell_said "$code"
  return "$code"
}

# tell_said CODE passes on paxosctl's standard error, after a verdict on its exit code.
tell_said() {
  case $1 in
    0 | 141) ;; # 141: the menu has stopped reading
    2 | 3 | 4 | 5 | 6 | 7) complain "failed.$1" ;;
    *) complain failed.1 ;;
  esac
  ! grep -q '^stale: ' "$WORK/said" || complain read.stale
  grep -v '^stale: ' "$WORK/said" >&2 || true
}

# paged COMMAND [ARGUMENT…] is query. In the menu it cuts long lines, and asks after each page.
paged() {
  local line lines=0
  [[ -n $MENU ]] || { query "$@"; return; }
  echo 0 >"$WORK/code"
  while IFS= read -r line <&3; do
    if ((lines > 1 && lines % PAGE == 1)); then # the first line is the heading
      if ! ask read.more || [[ -n $LINE ]]; then break; fi
    fi
    ((${#line} <= 400)) || line="${line::400}…"
    printf '%s\n' "$line"
    lines=$((lines + 1))
  done 3< <(ctl "$@" 2>"$WORK/said" </dev/null || echo "$?" >"$WORK/code")
  tell_said "$(<"$WORK/code")"
}

# list_nodes ROLE prints a numbered line for each node of a role, and sets FOUND to their names.
list_nodes() {
  local table name role address state
  FOUND=()
  table=$(query members) || return
  while read -r name role address _ state _; do
    [[ $role == "$1" ]] || continue
    FOUND+=("$name")
    printf '  %2d  %-11s %s  %s\n' "${#FOUND[@]}" "$name" "$address" "$state"
  done <<<"$table"
}

show_values() {
  local -a flags=()
  [[ -z $FROM ]] || flags+=("--from=$FROM")
  [[ -z $LIMIT ]] || flags+=("--limit=$LIMIT")
  [[ -z $SLOT ]] || flags+=("--slot=$SLOT")
  [[ -n $SLOT$LIMIT ]] || flags+=(--all)
  paged read "${flags[@]}" ${CLIENT:+"--node=$CLIENT"} ${TIMEOUT:+"--timeout=$TIMEOUT"}
}

show_responses() {
  query responses ${LIMIT:+"--limit=$LIMIT"} ${CLIENT:+"--node=$CLIENT"}
}

# show_status shows the row of the chosen client service, or of each.
show_status() {
  local FOUND names
  list_nodes client >/dev/null || return
  names=" ${FOUND[*]-} "
  if [[ -n $CLIENT ]]; then
    shown "$CLIENT"
    [[ $names == *" $CLIENT "* ]] || { complain nodes.unknown client "$REPLY" "${FOUND[*]-}"; return 2; }
    names=" $CLIENT "
  fi
  query status | awk -v names="$names" 'NR == 1 || index(names, " " $1 " ")'
}

show_leader() {
  local table name address
  table=$(query leader) || { set -- "$?"; verdict 31 leader.none; return "$1"; }
  printf '%s\n' "$table"
  read -r name address _ <<<"${table##*$'\n'}"
  verdict 32 leader.yes "$name" "$address"
}

# show_system fails unless all nodes answer.
show_system() {
  local table code=0 answering all
  table=$(query status) || code=$?
  [[ -n $table ]] || return "$code"
  printf '%s\n' "$table"
  read -r answering all < <(awk 'NR > 1 && $4 != "silent" { n++ } END { print n + 0, NR - 1 }' <<<"$table")
  say system.sum "$answering" "$all"
  ((code != 0 || answering == all)) || code=1
  return "$code"
}

show_members() {
  query member list
}

# store_read query|paged ARGUMENT… runs paxosctl get with the chosen consistency. A session that has seen nothing may
# read any state.
store_read() {
  local -a flags=("--consistency=$CONSISTENCY")
  case $CONSISTENCY in
    bounded) flags+=("--max-age=${MAX_AGE:-1s}") ;;
    session)
      flags+=("--session-token=$SESSION_TOKEN")
      [[ -n $SESSION_TOKEN ]] || flags=(--consistency=stale)
      ;;
  esac
  "$1" get "${flags[@]}" ${CLIENT:+"--node=$CLIENT"} ${TIMEOUT:+"--timeout=$TIMEOUT"} "${@:2}"
}

get_key() {
  store_read query -- "$1"
}

list_keys() {
  local limit=${LIMIT:-${MENU:+$MENU_KEYS}}
  store_read paged --prefix ${limit:+"--limit=$limit"} -- "$1"
}

# outcome_of KEY and burn_of KEY settle a write whose outcome is unknown.
outcome_of() {
  tell_outcome outcome "$1"
}

burn_of() {
  tell_outcome burn "$1"
}

tell_outcome() {
  local table status slot position code=0
  table=$(query "$1" --key ${CLIENT:+"--node=$CLIENT"} ${TIMEOUT:+"--timeout=$TIMEOUT"} -- "$2" \
    2>"$WORK/notes") || code=$?
  read -r status slot position _ <<<"${table##*$'\n'}"
  shown "$2"
  case $status in
    '') cat "$WORK/notes" >&2 ;;
    applied) say outcome.applied "$REPLY" "$slot" "$position" ;;
    burnt | not-seen) say "outcome.$status" "$REPLY" ;;
    *) say outcome.other "$REPLY" "$status" ;;
  esac
  # A key that is ruled out was not applied, which the exit code must show.
  [[ $1/$status != outcome/burnt ]] || code=4
  return "$code"
}

# These send VALUE, or with STDIN their standard input.
send_value() {
  write send "$CLIENT" -
}

propose_value() {
  write propose "$1" -
}

put_key() {
  write put "$CLIENT" "$1" -
}

delete_key() {
  VALUE=''
  write del "$CLIENT" "$1" || return
  path_get .deleted "$ANSWER" || true
  [[ $REPLY != 0 ]] || say store.absent
}

# write COMMAND NODE ARGUMENT… sends a write under one key, until its outcome is known or the user gives up. An unknown
# outcome stays unknown if a later attempt is refused, because the refusal says nothing about the earlier one.
write() {
  local command=$1 node=$2 key=$KEY doubt='' code
  shift 2
  if [[ -z $key ]]; then
    random_key || { complain random.none; return 1; }
    key=$REPLY
  fi
  while :; do
    code=0
    attempt "$command" -o json "--key=$key" ${node:+"--node=$node"} ${TIMEOUT:+"--timeout=$TIMEOUT"} -- "$@" || code=$?
    shown "$key"
    if ((code == 0)); then
      tell_written "$command" "$REPLY"
      return
    elif ((code == 6)); then
      verdict 33 send.unknown "$REASON" >&2
    elif [[ -n $doubt && $code != 4 ]]; then # a conflict is about the key, and settles it
      verdict 33 send.again "$REASON" "$REPLY" >&2
    elif ((code == 5)); then
      verdict 31 send.notapplied "$REASON" >&2
      [[ -n $MENU && -n $LEADER ]] && ask send.follow "$LEADER" && yes_said || return 5
      node=$LEADER
      continue
    else
      verdict 31 send.refused "$REASON" >&2
      return "$code"
    fi
    doubt=yes
    if [[ -z $MENU ]]; then
      printf -v key '%q' "$key"
      complain send.unknown.how "$key" "$NAME" "$key" "$NAME" "$key"
      return 6
    fi
    settle "$key" || return 6
  done
}

# attempt ARGUMENT… runs a write once. It sets ANSWER to the paths of the result; after a failure it sets REASON, and
# LEADER if a proposer has named another. It returns 6 unless paxosctl knows the outcome for certain.
attempt() {
  local code=0 problem
  ANSWER='' REASON='' LEADER=''
  if [[ -n $STDIN ]]; then
    ctl "$@" >"$WORK/answer" 2>"$WORK/said" || code=$?
  else
    # A value is never an argument: other users can read those, and they have a limit.
    ctl "$@" >"$WORK/answer" 2>"$WORK/said" < <(printf '%s' "$VALUE" 2>/dev/null) || code=$?
  fi
  if ((code == 0)) && ANSWER=$(json_paths <"$WORK/answer") && path_get .slot "$ANSWER" && [[ $REPLY != 0 ]]; then
    cat "$WORK/said" >&2
    return 0
  fi
  if problem=$(tail -n 1 "$WORK/said" | json_paths) && path_get .error.detail "$problem"; then
    REASON=$REPLY
    # The hint of an unknown outcome is what the caller says itself.
    ((code == 6)) || ! path_get .error.hint "$problem" || REASON+=" ($REPLY)"
    if path_get .error.type "$problem" && [[ $REPLY == urn:paxos:not-leading ]] &&
      path_get .error.leader "$problem"; then
      printable "$REPLY"
      LEADER=$REPLY
    fi
  else
    REASON=$(<"$WORK/said")
  fi
  json_plain "$REASON"
  REASON=$REPLY
  case $code in
    2 | 3 | 4 | 5 | 7) return "$code" ;;
    *) return 6 ;;
  esac
}

# tell_written COMMAND KEY says where the write in ANSWER stands, and keeps its session token.
tell_written() {
  local name=send.applied slot position
  [[ $1 != propose ]] || name=send.chosen
  path_get .slot "$ANSWER"
  slot=$REPLY
  path_get .position "$ANSWER" || true
  position=${REPLY:-0}
  verdict 32 "$name" "$slot" "$position" "$2"
  ! path_get .session_token "$ANSWER" || SESSION_TOKEN=$REPLY
}

# settle KEY asks what to do about an unknown outcome. It succeeds if the write is to be sent again.
settle() {
  while :; do
    ask send.what || return 1
    case $LINE in
      r | R) return 0 ;;
      o | O) outcome_of "$1" || true ;;
      b | B) burn_of "$1" || true ;;
      '') return 1 ;;
    esac
  done
}

# verdict COLOUR TEXT [ARGUMENT…] prints a sentence in a colour.
verdict() {
  local colour=$1
  shift
  text "$@"
  [[ ! -t 1 ]] || paint "$colour" "$REPLY"
  printf '%s\n' "$REPLY"
}
