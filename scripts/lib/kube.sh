# shellcheck shell=bash
# shellcheck disable=SC2034 # what functions set here is for those who call them
# The cluster that the scripts speak to: always one context, always one
# namespace, both named in every call. target.sh chooses the context. It runs under bash 3.2.

NAMESPACE=paxos
CONTEXT=''
OURS=app.kubernetes.io/part-of=paxos # the label of all that the manifests make

# no_unused WORDS is called before a default cluster is taken. It complains, and
# fails, if a variable was meant to name another: one that is empty, misspelt or not
# enough. WORDS is a regular expression for what follows PAXOS_ in its name.
no_unused() {
  local name
  for name in ${!PAXOS_*} ${!paxos_*}; do
    grep -qiE "^PAXOS_($1)" <<<"$name" || continue
    if [[ -z ${!name} ]]; then complain target.empty "$name"; else complain target.unused "$name"; fi
    return 1
  done
}

# kube_named [CONTEXT] is no_unused for Kubernetes. CONTEXT is what the options name.
kube_named() {
  [[ ${PAXOS_NAMESPACE-} == "$NAMESPACE" ]] || no_unused NAMESPACE || return
  [[ -n ${1-}${PAXOS_CONTEXT-} ]] || no_unused '(KUBE_?)?CONTE?X'
}

# kube ARGUMENT… is kubectl, in this cluster and this namespace.
kube() {
  kubectl --context "$CONTEXT" --namespace "$NAMESPACE" "$@"
}

# kube_wide ARGUMENT… is kubectl for what belongs to no namespace.
kube_wide() {
  kubectl --context "$CONTEXT" "$@"
}

# kube_knows succeeds if the kubeconfig has the context.
kube_knows() {
  local known
  known=$(kubectl config get-contexts -o name 2>/dev/null) || return 1
  [[ $'\n'$known$'\n' == *$'\n'"$CONTEXT"$'\n'* ]]
}

# kube_config complains, and fails, if kubectl cannot read the kubeconfig.
kube_config() {
  local why
  why=$(kubectl config get-contexts -o name 2>&1 >/dev/null) && return
  why=${why//$'\n'/ }
  printable "${why::300}"
  complain kube.badconfig "$REPLY"
  return 1
}

# kube_answers succeeds if the API server does.
kube_answers() {
  kube_wide get --raw /readyz --request-timeout=5s >/dev/null 2>&1
}

# kube_skew warns if kubectl is not made for the cluster's version.
kube_skew() {
  local versions client server
  versions=$(kube_wide version --request-timeout=5s 2>/dev/null) || return 0
  [[ $versions =~ 'Client Version: v1.'([0-9]+) ]] || return 0
  client=${BASH_REMATCH[1]}
  [[ $versions =~ 'Server Version: v1.'([0-9]+) ]] || return 0
  server=${BASH_REMATCH[1]}
  ((client - server <= 1 && server - client <= 1)) || complain kube.skew "1.$client" "1.$server"
}

# kube_namespace sets REPLY to what the namespace is: absent, ours, foreign
# (somebody else's, of the same name) or leaving. It fails without an answer.
kube_namespace() {
  local answer
  answer=$(kube_wide get namespace "$NAMESPACE" --ignore-not-found \
    -o 'jsonpath={.metadata.name}|{.metadata.labels.app\.kubernetes\.io/part-of}|{.status.phase}') || return 1
  case $answer in
    '') REPLY=absent ;;
    *'|Terminating') REPLY=leaving ;;
    *'|paxos|'*) REPLY=ours ;;
    *) REPLY=foreign ;;
  esac
}
