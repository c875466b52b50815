# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153,SC2004 # names in capitals are shared with the files that source this one; BASE has names, not numbers
# Port-forwards to single nodes, for ask.sh.

_FORWARDS=() _FORWARD_DIR=''

# forward_start NAME keeps a port of ours that leads to the node's pod. kubectl
# ends it with the pod, so it is started again, at the same port.
forward_start() {
  local name=$1 file port='' pid
  [[ -n $_FORWARD_DIR ]] || _FORWARD_DIR=$(mktemp -d) || return 1
  file=$_FORWARD_DIR/$name
  rm -f -- "$file"
  _forward_loop "$name" "$file" </dev/null >/dev/null 2>&1 &
  pid=$!
  _FORWARDS+=("$pid")
  for _ in {1..100}; do
    [[ ! -r $file || ! $(<"$file") =~ 127\.0\.0\.1:([0-9]{1,5}) ]] || { port=${BASH_REMATCH[1]}; break; }
    kill -0 "$pid" 2>/dev/null || return 1
    pause 0.1
  done
  [[ -n $port ]] || return 1
  BASE[$name]=http://127.0.0.1:$port
}

_forward_loop() {
  local port='' child='' file=$2
  # shellcheck disable=SC2016 # expanded when the signal comes
  exit_on TERM 0 '[[ -z $child ]] || kill "$child"'
  trap - EXIT INT
  while :; do
    kubectl --context "$CONTEXT" --namespace "$NAMESPACE" port-forward --address=127.0.0.1 "service/$1" "$port:http" >"$file" &
    child=$!
    wait "$child" || true
    child=''
    if [[ -z $port ]]; then
      # It never was there: whoever waits for it is told so.
      [[ $(<"$file") =~ 127\.0\.0\.1:([0-9]{1,5}) ]] || exit 1
      port=${BASH_REMATCH[1]}
      file=/dev/null
    fi
    pause 1
  done
}

# forwards_end ends what was started here; it belongs into the trap for EXIT.
forwards_end() {
  local pid
  operator_end
  for pid in ${_FORWARDS[@]+"${_FORWARDS[@]}"}; do kill "$pid" 2>/dev/null || true; done
  _FORWARDS=()
  [[ -z $_FORWARD_DIR ]] || rm -rf -- "$_FORWARD_DIR"
  _FORWARD_DIR=''
}
