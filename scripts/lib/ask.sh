# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# Questions to single nodes, through the API server's proxy. Where network
# policies keep the API server out, through a port-forward of ours: it reaches a
# pod from the machine that the pod is on, and no policy is asked. With TLS, all but
# GET needs the operator's certificate, and so a port-forward.

declare -gA BASE=() # of the nodes that are asked at a port of ours: its URL
ANSWER=''           # what a node answered
SAID=''             # why there is no answer

# raw_path NODE PATH sets REPLY to where the API server passes a node's answers on.
raw_path() {
  local scheme=''
  ! tls_required || scheme=https:
  REPLY=/api/v1/namespaces/$NAMESPACE/services/$scheme$1:http/proxy$2
}

# kube_raw SECONDS ARGUMENT… is kubectl for a question to a node. kubectl's own
# --request-timeout would reach the node as a parameter, which it refuses.
kube_raw() {
  local seconds=$1
  shift
  timeout --foreground "$seconds" kubectl --context "$CONTEXT" --namespace "$NAMESPACE" "$@"
}

# node_ask GET|POST NODE PATH SECONDS [BODY] sets ANSWER, or SAID and fails. What is
# posted may arrive twice.
node_ask() {
  local code=0 seconds=$4 body=${5-}
  ANSWER='' SAID=''
  if [[ $1 != GET ]] && tls_required; then
    operator_ask "$@"
    return
  fi
  if [[ -z ${BASE[$2]-} ]]; then
    # Where one could not be reached, the next is not given as long.
    ((${#BASE[@]} == 0 || seconds < 2)) || seconds=2
    raw_path "$2" "$3"
    if [[ $1 == GET ]]; then
      ANSWER=$(kube_raw "$seconds" get --raw "$REPLY" 2>"$WORK/why") || code=$?
    else
      ANSWER=$(kube_raw "$seconds" create --raw "$REPLY" -f - < <(printf '%s' "$body") 2>"$WORK/why") || code=$?
    fi
    ((code != 0)) || return 0
    _said
    # 124 is timeout's own: no answer at all.
    if [[ $code != 124 && $SAID != *'error trying to reach service: dial tcp '* ]] || ! _forwarded "$2"; then return 1; fi
  fi
  _curl_ask "$@"
}

# operator_ask METHOD NODE PATH SECONDS [BODY] is node_ask with the operator's certificate.
# Its port-forward is for this question only, since it would end with the pod.
operator_ask() {
  local -A BASE=()
  local code=0
  ANSWER='' SAID=''
  if forward_start "$2"; then
    _curl_ask "$@" || code=1
  else
    text forward.failed "$2" "$CONTEXT"
    SAID=$REPLY code=1
  fi
  kill "${_FORWARDS[-1]}" 2>/dev/null || true
  unset '_FORWARDS[-1]'
  return "$code"
}

_curl_ask() {
  local url=${BASE[$2]}$3
  if tls_required; then
    operator_fetch 2>"$WORK/why" || { _said; return 1; }
    url=https:${url#*:}
  fi
  ANSWER=$(curl --silent --show-error --fail --noproxy '*' --max-time "$4" --request "$1" ${5:+--data "$5"} \
    "${AS_OPERATOR[@]}" --url "$url" 2>"$WORK/why" </dev/null) || { _said; return 1; }
}

_said() {
  SAID=$(head -c 300 "$WORK/why" | tr '\n' ' ')
}

# _forwarded NODE makes a port of ours for a node whose pod is ready: one that is
# not may well be silent by itself.
_forwarded() {
  [[ " ${DEPLOYED[*]-} " == *" $1 "* && " ${PENDING[*]-} ${IDLE[*]-} " != *" $1 "* ]] || return 1
  command -v curl >/dev/null && forward_start "$1"
}

# node_get NODE PATH reads an answer of a node into JSON; it fails without one.
node_get() {
  node_ask GET "$1" "$2" 6 && json_parse "$ANSWER"
}
