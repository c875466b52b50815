#!/usr/bin/env bats
# The menu's questions on a terminal: line editing, pastes and signals.

setup() {
  load helpers
  cd "$BATS_TEST_TMPDIR" || return
  LOCALE=C.UTF-8
  # The client asks its paxosctl nothing before a choice is made.
  mkdir bin
  ln -s "$(type -P true)" bin/paxosctl
  PATH=$PWD/bin:$PATH
  # The real menu, with a send_value that writes the value to a file.
  cat >menu <<'END'
set -euo pipefail
for file in text signals menu; do source "$SCRIPTS/lib/$file.sh"; done
text_load en
exit_on INT 130 'printf "\n"'
send_value() { printf '%s' "$VALUE" >sent; }
CLIENT=client1
menu
END
}

teardown() {
  [[ -z ${TERMINAL-} ]] || kill "$TERMINAL" 2>/dev/null || true
}

# start [COMMAND] runs the command on a pty. The pty's settings are saved before and after it.
start() {
  rm -f keys sent
  mkfifo keys
  : >screen
  SEEN=0
  # A background job ignores SIGINT unless job control is on.
  set -m
  env -u INPUTRC LC_ALL="$LOCALE" TERM=xterm HOME="$PWD" SHELL="$BASH" script -qfec \
    "trap : INT; stty -g >before; ${1:-bash menu}; code=\$?; stty -g >after; exit \$code" /dev/null <keys >screen 3>&- &
  TERMINAL=$!
  set +m
  exec {KEYS}>keys
}

# answer PROMPT KEYS waits for the prompt, and then types the keys, with printf's escapes.
answer() {
  local screen before
  for _ in {1..400}; do
    screen=$(<screen)
    if [[ ${screen:SEEN} == *"$1"* ]]; then
      before=${screen%"$1"*}
      SEEN=$((${#before} + ${#1}))
      printf '%b' "$2" >&"$KEYS"
      return
    fi
    sleep 0.05
  done
  printf 'no "%s" in:\n%s\n' "$1" "${screen: -2000}" | cat -v
  return 1
}

# ends_with CODE checks the exit code, and that the terminal's settings are restored.
ends_with() {
  local code=0
  wait "$TERMINAL" || code=$?
  TERMINAL=''
  exec {KEYS}>&-
  ((code == $1)) || { echo "exit code $code"; cat -v screen; return 1; }
  diff before after
}

# stores KEYS VALUE types the keys and Enter as a value, and checks what the menu sends.
stores() {
  answer 'Choose: ' '2\r'
  answer 'Value: ' "$1"'\r'
  answer 'Choose: ' '\r'
  cmp sent <(printf '%b' "$2") || { cat -v sent; return 1; }
}

quit() {
  answer 'Choose: ' 'q\r'
  ends_with 0
  [[ $(<screen) != *'not a choice'* && $(<screen) != *warning* ]]
}

@test "arrows, Home, End, Delete and Backspace edit the line" {
  start
  stores 'helo\e[Dl' hello
  stores 'helo\eODl' hello
  stores 'ell\e[Hh\e[Fo' hello
  stores 'ell\e[1~h\e[4~o' hello
  stores 'xhellox\x7f\e[H\e[3~' hello
  stores 'hel\e[A\e[B\e[5~\e[15~lo' hello
  quit
}

@test "a Tab stays a Tab, and no key completes or expands the line" {
  start
  stores '\tmen\t\t x ' '\tmen\t\t x '
  # shellcheck disable=SC2016 # typed as it stands
  stores '$(echo x) \\ men\e\x05\e/\e*' '$(echo x) \\ men'
  quit
}

@test "UTF-8 is edited by character in a UTF-8 locale" {
  start
  stores 'aço漢\x7f\e[D\e[D-' 'a-ço'
  stores 'éé\x7f' é
  quit
}

@test "UTF-8 arrives unaltered in the C locale" {
  LOCALE=C
  start
  stores 'ação 漢字 😀' 'ação 漢字 😀'
  quit
}

@test "the user's inputrc changes nothing" {
  printf '%s\n' 'set editing-mode vi' 'set convert-meta on' '"h": "x"' 'TAB: menu-complete' >.inputrc
  start
  stores 'helo\e[Dl\té' 'hell\téo'
  quit
}

@test "a line may be longer than 4095 bytes" {
  local long
  printf -v long '%06000d' 1
  start
  stores "$long" "$long"
  quit
}

@test "a paste of several lines is one value" {
  local long paste
  printf -v long '%09000d' 1
  start
  for paste in 'one\rq\r' 'one\nq\n' 'one\rq' '\r\té \\\r\rq\r' "one\\r$long\\r$long\\r"; do
    answer 'Choose: ' '2\r'
    answer 'Value: ' "$paste"
    answer 'lines were pasted. Send them as one value? [y/N] ' 'y\r'
    answer 'Choose: ' '\r'
    paste=${paste%\\[rn]}
    cmp sent <(printf '%b' "$paste" | tr '\r' '\n')
  done
  quit
  # A terminal in bracketed paste mode would make read drop all lines but the first.
  [[ $(<screen) != *'[?2004h'* ]]
}

@test "a paste that is declined sends nothing and answers nothing" {
  start
  answer 'Choose: ' '2\r'
  answer 'Value: ' 'one\ry\rq\ry'
  answer '4 lines were pasted. Send them as one value? [y/N] ' '\r'
  quit
  [[ ! -e sent ]]
}

@test "prompts and editing work when stderr is redirected" {
  start 'bash menu 2>errors'
  stores 'helo\e[Dl' hello
  quit
  [[ ! -s errors ]]
}

@test "Ctrl-D ends the client's menu, and Ctrl-C ends it with 130" {
  local client="PAXOS_ENDPOINTS=127.0.0.1:1 \"\$CLIENT\""
  start "$client"
  answer 'Choose: ' '\x04'
  ends_with 0
  [[ $(<screen) == *Bye.* ]]
  start "$client"
  answer 'Choose: ' '2\r'
  answer 'Value: ' 'half'
  answer 'half' '\x03'
  ends_with 130
}

@test "SIGTERM at a prompt ends the client with 143" {
  start "PAXOS_ENDPOINTS=127.0.0.1:1 bash -c 'echo \$\$ >pid; exec \"\$CLIENT\"'"
  answer 'Choose: ' 'half'
  answer 'half' ''
  kill "$(<pid)"
  ends_with 143
}

@test "input from a pipe is not edited" {
  run -0 bash menu < <(printf '2\nhelo\e[Dl\t\r\nq\n')
  cmp sent <(printf 'helo\e[Dl\t\r')
  [[ $output == *$'Choose: \nValue: \n'* ]]
}
