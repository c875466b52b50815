# shellcheck shell=bash
# shellcheck disable=SC2034,SC2153 # names in capitals are shared with the files that source this one
# The cluster's configuration: who votes and who learns (docs/operate/members.md). Each node
# tells in /health the newest one that it knows; the highest slot marks the newest of all.

CONFIG_AT=0          # the slot of the newest one that was taken; 0 while none is in the log
CONFIG_QUORUM=0      # how many acceptors an election needs
CONFIG_SPARE=0       # how many acceptors may fail
declare -gA LISTED=() # "member", or "leaves" for a node that only the one before has

# configuration_take takes that of the /health in JSON, if it is newer. A mute disk may
# be of another cluster.
configuration_take() {
  local at=${JSON[.configuration.at]-}
  [[ $at =~ ^[1-9][0-9]{0,17}$ && ${JSON[.status]-} != mute ]] && ((at > CONFIG_AT)) || return 0
  CONFIG_AT=$at CONFIG_SPARE=64 LISTED=()
  ! json_get .configuration.before.number || _configuration_list .configuration.before leaves
  _configuration_list .configuration member
}

# _configuration_list PATH WORD. The ids become names of files and objects, so others
# than those of k8s/ are left out.
_configuration_list() {
  local i size
  for ((i = 0; i < 64; i++)); do
    json_get "$1.learners.$i" || break
    ! is_member_id "$REPLY" || LISTED[$REPLY]=$2
  done
  for ((i = 0; i < 64; i++)); do
    json_get "$1.disks.$i.acceptor" || break
    ! is_member_id "$REPLY" || LISTED[$REPLY]=$2
  done
  CONFIG_QUORUM=0
  for size in "${JSON[$1.read]-}" "${JSON[$1.write]-}"; do
    [[ ! $size =~ ^[1-9][0-9]?$ ]] || ((size <= CONFIG_QUORUM)) || CONFIG_QUORUM=$size
  done
  ((i - CONFIG_QUORUM >= CONFIG_SPARE)) || CONFIG_SPARE=$((i - CONFIG_QUORUM))
}

# is_member_id TEXT succeeds if an acceptor or a learner may be called so.
is_member_id() {
  [[ $1 =~ ^(acceptor|learner)[1-9][0-9]{0,2}$ ]]
}

# is_outside NAME succeeds if it is an acceptor or a learner that the cluster does without.
is_outside() {
  ((CONFIG_AT > 0)) && is_member_id "$1" && [[ -z ${LISTED[$1]-} ]]
}
