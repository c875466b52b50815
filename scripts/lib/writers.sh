# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# Writers that send while things break, and what is needed to judge them: a line
# for each call (history.sh says which), what became of the unknown ones, and
# the log of every learner. All of it goes to files in the directory WORK.

RUN=''      # fault-…-, what all values of this run begin with
WRITING=()  # the writers' processes
_PROBES=0   # how many calls the script itself made, as writer 0

# now_ms sets REPLY to the time, in ms. All of a run comes from one of the two.
now_ms() {
  if [[ -n ${EPOCHREALTIME-} ]]; then
    # The mark before the fraction is the locale's.
    REPLY=${EPOCHREALTIME/[!0-9]/}
    REPLY=${REPLY::-3}
  else
    REPLY=$(date +%s%N)
    REPLY=${REPLY::-6}
  fi
}

# ask_json COMMAND [ARGUMENT…] runs a command of paxosctl, and returns its exit code. JSON then has its result, or else
# its failure below .error.
ask_json() {
  local command=$1 said=$WORK/said.$BASHPID answer code=0
  shift
  answer=$(ctl "$command" -o json "$@" 2>"$said" </dev/null) || code=$?
  json_parse "${answer:-$(tail -n 1 "$said")}" || true
  return "$code"
}

# call WRITER NUMBER sends one value and writes down what came of it. It sets OUTCOME and TOOK (ms); SLOT_AT and
# POSITION_AT if the value was applied; otherwise REASON, and STATUS to a node's HTTP status or 000.
call() {
  local value=$RUN$1-$2 start end code=0 FOUND
  nodes_of client
  [[ -z $SET ]] || FOUND=("${FOUND[0]}") # the other machines are scaled away with their client services
  now_ms
  start=$REPLY
  ask_json send --key "$value" --node "${FOUND[($1 + $2) % ${#FOUND[@]}]}" "$value" || code=$?
  now_ms
  end=$REPLY TOOK=$((REPLY - start)) SLOT_AT='' POSITION_AT='' STATUS=000 REASON=''
  if [[ $code == 0 && ${JSON[.status]-} == applied ]]; then
    OUTCOME=applied SLOT_AT=${JSON[.slot]-} POSITION_AT=${JSON[.position]-}
  else
    # What is not denied for certain is settled later.
    case $code in
      5) OUTCOME=notapplied ;;
      2 | 3 | 4 | 7) OUTCOME=error ;;
      *) OUTCOME=unknown ;;
    esac
    [[ ${JSON[.error.type]-} != urn:paxos:* ]] || STATUS=${JSON[.error.status]:-000}
    json_plain "${JSON[.error.detail]-}"
    REASON=$REPLY
  fi
  printf '%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n' "$1" "$value" "$value" "$start" "$end" "$OUTCOME" "$SLOT_AT" "$POSITION_AT" >>"$WORK/calls.$1"
}

# probe is a call of the script itself.
probe() {
  _PROBES=$((_PROBES + 1))
  call 0 "$_PROBES"
}

# writers_start N
writers_start() {
  local i
  for ((i = 1; i <= $1; i++)); do
    : >"$WORK/calls.$i"
    _writer "$i" </dev/null &
    WRITING+=("$!")
  done
}

_writer() {
  local n=0
  # Whoever started this may be gone without a word.
  while [[ ! -e $WORK/stop ]] && kill -0 "$$" 2>/dev/null; do
    n=$((n + 1))
    call "$1" "$n"
    [[ $OUTCOME == applied ]] || pause 0.2
    # Each call is some programs that start: without a rest between them, writers
    # take the processors of a small machine from the nodes that they watch.
    pause 0.3
  done
}

# writers_stop lets every writer end its call, and waits for that.
writers_stop() {
  local pid
  : >"$WORK/stop"
  for pid in ${WRITING[@]+"${WRITING[@]}"}; do wait "$pid" || true; done
  WRITING=()
}

# calls_gather puts what all writers wrote down so far into one file.
calls_gather() {
  # A writer may be in the middle of a line.
  cat -- "$WORK"/calls.* | awk -F '\t' 'NF == 8' >"$WORK/history"
}

# settle_all asks what became of each call whose outcome is not known, and rules
# out those that nobody has seen: four at once, until a minute has passed.
settle_all() {
  local i until=$((SECONDS + 60))
  : >"$WORK/settled"
  for i in 0 1 2 3; do
    _settle "$i" "$until" >"$WORK/settling.$i" &
    WRITING+=("$!")
  done
  for i in "${WRITING[@]}"; do wait "$i" || true; done
  WRITING=()
  cat -- "$WORK"/settling.? >"$WORK/settled"
  rm -f -- "$WORK"/settling.?
}

# _settle PART UNTIL
_settle() {
  local part=$1 n=0 value key start end outcome rest status
  while IFS=$'\t' read -r _ value key start end outcome rest; do
    [[ $outcome == unknown || $outcome == error ]] || continue
    n=$((n + 1))
    ((n % 4 == part)) || continue
    status=unknown
    while ((SECONDS < $2)); do
      ask_json burn --key "$key" || true # it fails if the value was applied
      status=${JSON[.status]-}
      [[ -z $status ]] || break
      pause 0.3
    done
    now_ms
    case $status in
      applied) printf '%s\tapplied\t%s\t%s\t%s\n' "$key" "${JSON[.slot]-}" "${JSON[.position]-}" "$REPLY" ;;
      burnt) printf '%s\tburnt\t\t\t%s\n' "$key" "$REPLY" ;;
      *) printf '%s\tunknown\t\t\t%s\n' "$key" "$REPLY" ;;
    esac
  done <"$WORK/history"
}

# logs_end sets REPLY to a slot behind everything that was sent: that in which a
# key is burnt that nobody used.
logs_end() {
  local i
  for ((i = 0; i < 50; i++)); do
    if ask_json burn --key "${RUN}end" && [[ ${JSON[.slot]-} =~ ^[0-9]+$ ]]; then
      REPLY=${JSON[.slot]}
      return 0
    fi
    pause 0.5
  done
  return 1
}

# logs_read FROM TO reads all learners' logs from one slot to another. A log
# that cannot be read to its end has no last line.
logs_read() {
  local name FOUND
  nodes_of learner
  for name in "${FOUND[@]}"; do
    : >"$WORK/log.$name"
    _log_read "$name" "$1" "$2" >>"$WORK/log.$name" || complain fault.unread "$name" "$REPLY"
  done
}

# _log_read LEARNER FROM TO prints the lines of that learner's own log. If it fails, REPLY says why.
_log_read() {
  local i table
  # A learner may be behind, so wait until it has applied the last slot.
  for ((i = 0; i < 6; i++)); do
    if ctl read --node "$1" --slot "$3" --timeout 10s >/dev/null 2>"$WORK/said.log" </dev/null &&
      table=$(ctl read --node "$1" --consistency stale --all --from "$2" 2>"$WORK/said.log" </dev/null); then
      # The table quotes a value that has a tab or a newline.
      LC_ALL=C awk -v last="$3" 'NR > 1 && $1 + 0 <= last + 0 {
        place = $1 "\t" $2; sub(/^[0-9]+ +[0-9]+ +/, ""); print place "\t" $0 }' <<<"$table" || break
      printf 'end\t%s\n' "$3"
      return
    fi
    pause 1
  done
  printable "$(head -n 1 "$WORK/said.log")"
  return 1
}
