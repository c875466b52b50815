# shellcheck shell=bash
# The menu: a loop that ends with q or with the input, and with nothing else.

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
  for binding in "${bindings[@]}"; do bind "$binding"; done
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
    local -a pasted
    mapfile -t pasted <<<"$REPLY"
    for line in "${pasted[@]}"; do
      json_show "$line"
      printf '%s\n' "$REPLY"
      lines=$((lines + 1))
    done
    agreed send.pasted "$lines" || return 1
  fi
  [[ -n $VALUE ]] || agreed send.empty
}

# read_paste sets REPLY to the input that follows a line without a pause, less its
# final newline, and fails if there is none. Such input was pasted: it must not be
# taken for answers to the menu.
read_paste() {
  local LC_ALL=C chunk paste=''
  # -N reads bytes, not lines: the terminal then cuts no long line, and does not
  # hold back a last line that has no newline.
  while :; do
    chunk=''
    IFS= read -r -s -N 1024 -t 0.05 chunk || [[ -n $chunk ]] || break
    paste+=$chunk
  done
  # Under readline the terminal does not translate the CR that ends a line.
  paste=${paste//$'\r'/$'\n'}
  REPLY=${paste%$'\n'}
  [[ -n $paste ]]
}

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
  nodes_of "$role"
  fetch /livez ${FOUND[@]+"${FOUND[@]}"}
  list_nodes
  ask "$@" || return 1
  answer=${LINE//[[:space:]]/} CHOSEN=''
  [[ -n $answer ]] || return 0
  if [[ $answer =~ ^[1-9][0-9]{0,2}$ && -n ${FOUND[answer - 1]-} ]]; then
    CHOSEN=${FOUND[answer - 1]}
  elif [[ $answer =~ ^[A-Za-z0-9-]+$ && ${ROLE[$answer]-} == "$role" ]]; then
    CHOSEN=$answer
  else
    shown "$answer"
    say nodes.unknown "$role" "$REPLY" "${FOUND[*]-}"
    return 1
  fi
}

menu() {
  local choice CHOSEN VALUE KEY_NAME IFS=' '
  editing_start
  while :; do
    say menu "$CLIENT"
    ask menu.choose || break
    choice=${LINE//[[:space:]]/}
    # Whatever goes wrong with one choice, the menu goes on.
    case $choice in
      1) select_client || true ;;
      2) if ask_value; then send_value "$CLIENT" "$VALUE" || true; fi ;;
      3) show_values "$CLIENT" || true ;;
      4) show_responses "$CLIENT" || true ;;
      5) show_status "$CLIENT" || true ;;
      6) show_leader || true ;;
      7) if choose_node proposer menu.proposer && ask_value; then propose_value "$CHOSEN" "$VALUE" || true; fi ;;
      8) show_system || true ;;
      9) if choose_key && ask_value; then put_key "$CLIENT" "$KEY_NAME" "$VALUE" || true; fi ;;
      10) if choose_key && choose_consistency; then get_key "$CLIENT" "$KEY_NAME" || true; fi ;;
      11) if choose_key; then delete_key "$CLIENT" "$KEY_NAME" || true; fi ;;
      12) if ask menu.prefix && KEY_NAME=$LINE && choose_consistency; then list_keys "$CLIENT" "$KEY_NAME" || true; fi ;;
      13) show_members || true ;;
      q | Q | quit | exit) break ;;
      '') ;;
      *)
        shown "$choice"
        say menu.bad "$REPLY"
        ;;
    esac
  done
  say menu.bye
}

select_client() {
  choose_node client menu.client "$CLIENT" || return 1
  CLIENT=${CHOSEN:-$CLIENT}
  say menu.selected "$CLIENT" "${BASE[$CLIENT]}"
}
