# shellcheck shell=bash
# The menu: a loop that ends with q or with the input, and with nothing else. It runs under bash 3.2.

# editing_start configures readline for ask. It does nothing if the input is not a terminal.
editing_start() {
  local binding name IFS=$'\n'
  [[ -t 0 ]] || return 0
  # The user's bindings are meant for shell commands, and could alter a value.
  INPUTRC=/dev/null
  set -o emacs
  # What users type is data: no key completes, expands or runs it.
  for name in $(bind -l); do
    case $name in *complet* | *expan* | *execute*) bind -u "$name" ;; esac
  done
  local -a bindings=(
    '"\t": self-insert'
    # Bytes above 127 are text in the C locale too.
    'set input-meta on' 'set output-meta on' 'set convert-meta off'
    # read would return only the first line of a bracketed paste, and drop the others.
    'set enable-bracketed-paste off'
    # Terminals differ in what they send for Home and End.
    '"\e[1~": beginning-of-line' '"\e[7~": beginning-of-line' '"\e[4~": end-of-line' '"\e[8~": end-of-line'
    '"\e[3~": delete-char' '"\e[1;5D": backward-word' '"\e[1;5C": forward-word'
    # Other special keys insert nothing.
    '"\e[": skip-csi-sequence'
  )
  # The readline of bash 3.2 lacks some of them.
  for binding in "${bindings[@]}"; do bind "$binding" 2>/dev/null || true; done
}

# ask TEXT [ARGUMENT…] prints the sentence and reads LINE; it fails at the end
# of the input. A last line without a newline is a line.
ask() {
  local screen
  text "$@"
  LINE=''
  if [[ -t 0 ]]; then
    # Readline shows the prompt and the line on stderr, which may be redirected.
    for screen in 2 1 0; do [[ ! -t $screen ]] || break; done
    IFS= read -e -r -p "$REPLY" LINE 2>&"$screen" && return 0
    printf '\n'
    return 1
  fi
  printf '%s' "$REPLY"
  IFS= read -r LINE || [[ -n $LINE ]] || { printf '\n'; return 1; }
  # Nothing echoes a file of answers, so end the prompt's line here.
  printf '\n'
}

# ask_value reads VALUE, which may be empty or a paste of several lines. It
# fails when nothing is to be sent.
ask_value() {
  local line lines=1
  ask menu.value || return 1
  VALUE=$LINE
  if [[ -t 0 ]] && read_paste; then
    VALUE+=$'\n'$REPLY
    # The terminal has echoed only the first line.
    while IFS= read -r line; do
      printable "$line"
      printf '%s\n' "$REPLY"
      lines=$((lines + 1))
    done <<<"$REPLY"
    agreed send.pasted "$lines" || return 1
  fi
  [[ -n $VALUE ]] || agreed send.empty
}

# read_paste sets REPLY to the input that follows a line without a pause, less its
# final newline, and fails if there is none. Such input was pasted: it must not be
# taken for answers to the menu.
read_paste() {
  local paste
  paste=$(_read_until_pause; printf x)
  paste=${paste%x}
  REPLY=${paste%$'\n'}
  [[ -n $paste ]]
}

# _read_until_pause copies the terminal's input until none has come for 0.1 s. It reads bytes, not lines: the terminal
# then cuts no long line, and does not hold back a last line that has no newline.
_read_until_pause() (
  # shellcheck disable=SC2064 # the settings of now
  trap "stty '$(stty -g)'" EXIT
  stty -icanon -echo min 0 time 1
  # Under readline the terminal does not translate the CR that ends a line.
  LC_ALL=C tr '\r' '\n'
)

# agreed TEXT [ARGUMENT…] asks, and succeeds when the answer is yes.
agreed() {
  ask "$@" && yes_said && return 0
  say send.dropped
  return 1
}

# yes_said succeeds if LINE begins like a yes in the language that was asked in.
yes_said() {
  text yes.letters
  [[ -n $LINE && $REPLY == *"${LINE::1}"* ]]
}

# choose_node ROLE TEXT [ARGUMENT…] lists the nodes and sets CHOSEN to one of
# them, empty for none; it fails on an answer that is none of them.
choose_node() {
  local role=$1 FOUND answer
  shift
  list_nodes "$role" || return 1
  ask "$@" || return 1
  answer=${LINE//[[:space:]]/} CHOSEN=''
  [[ -n $answer ]] || return 0
  if [[ $answer =~ ^[1-9][0-9]{0,2}$ && -n ${FOUND[answer - 1]-} ]]; then
    CHOSEN=${FOUND[answer - 1]}
  elif [[ " ${FOUND[*]-} " == *" $answer "* ]]; then
    CHOSEN=$answer
  else
    shown "$answer"
    say nodes.unknown "$role" "$REPLY" "${FOUND[*]-}"
    return 1
  fi
}

# choose_key asks for KEY_NAME; it fails when none is given.
choose_key() {
  ask menu.key || return 1
  KEY_NAME=$LINE
  [[ -n $KEY_NAME ]] || { say send.dropped; return 1; }
}

# choose_consistency asks how fresh a read must be.
choose_consistency() {
  ask menu.consistency "$CONSISTENCY" || return 1
  case ${LINE//[[:space:]]/} in
    '') ;;
    l | linearizable) CONSISTENCY=linearizable ;;
    s | session) CONSISTENCY=session ;;
    b | bounded) CONSISTENCY=bounded ;;
    t | stale) CONSISTENCY=stale ;;
    *)
      shown "$LINE"
      say usage.consistency "$REPLY"
      return 1
      ;;
  esac
}

select_client() {
  choose_node client menu.client || return 1
  CLIENT=$CHOSEN
  client_name
  say menu.selected "$REPLY"
}

# client_name sets REPLY to the client service that the menu asks.
client_name() {
  if [[ -n $CLIENT ]]; then shown "$CLIENT"; else text menu.any; fi
}

menu() {
  local choice CHOSEN VALUE KEY_NAME
  editing_start
  while :; do
    client_name
    say menu "$REPLY"
    ask menu.choose || break
    choice=${LINE//[[:space:]]/}
    # Whatever goes wrong with one choice, the menu goes on.
    case $choice in
      1) select_client ;;
      2) ask_value && send_value ;;
      3) show_values ;;
      4) show_responses ;;
      5) show_status ;;
      6) show_leader ;;
      7) choose_node proposer menu.proposer && ask_value && propose_value "$CHOSEN" ;;
      8) show_system ;;
      9) choose_key && ask_value && put_key "$KEY_NAME" ;;
      10) choose_key && choose_consistency && get_key "$KEY_NAME" ;;
      11) choose_key && delete_key "$KEY_NAME" ;;
      12) ask menu.prefix && KEY_NAME=$LINE && choose_consistency && list_keys "$KEY_NAME" ;;
      13) show_members ;;
      q | Q | quit | exit) break ;;
      '') ;;
      *)
        shown "$choice"
        say menu.bad "$REPLY"
        ;;
    esac || true
  done
  say menu.bye
}
