# shellcheck shell=bash
# shellcheck disable=SC2034 # what functions set here is for those who call them
# An answer in JSON as a table by path.

# All scripts but the menu and the monitor read this file first. macOS has bash 3.2, which has no such tables.
if ((BASH_VERSINFO[0] * 100 + BASH_VERSINFO[1] < 404)); then
  printf 'bash 4.4 or newer is needed; this is %s. On macOS: brew install bash\n' "$BASH_VERSION" >&2
  exit 1
fi

# shellcheck source=/dev/null # checked on its own
source "${BASH_SOURCE[0]%/*}/paths.sh"

# json_parse TEXT reads the lines of json_paths into JSON. It fails if the text is not a JSON object or list.
declare -gA JSON=()
json_parse() {
  local lines line
  JSON=()
  lines=$(json_paths <<<"$1") || return 1
  while IFS= read -r line; do
    [[ -z $line ]] || JSON["${line%%$'\t'*}"]=${line#*$'\t'}
  done <<<"$lines"
}

# json_get PATH sets REPLY to the value there. It fails, with REPLY empty, if there is none.
json_get() {
  REPLY=${JSON["$1"]-}
  [[ -n ${JSON["$1"]+there} ]]
}
