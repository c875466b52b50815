#!/usr/bin/env bats
# shellcheck disable=SC2016,SC1003 # nothing here is to be expanded, and \' ends a string on purpose
# JSON as paths: what is read, and what is refused. No node is needed.

setup() {
  load helpers
  # shellcheck source=/dev/null # checked on its own
  source "$SCRIPTS/lib/json.sh"
  # shellcheck source=/dev/null # checked on its own
  source "$SCRIPTS/lib/text.sh"
}

@test "JSON is read" {
  json_parse ' { "a" : {"b":[1,-2.5e3,{"c":"x\"y\\"}],"e":[],"f":{}}, "g":"", "h":null, "i":true, "k":"[{,:}]\\\"" } '
  [[ $(printf '%s\n' "${!JSON[@]}" | sort | xargs) == '.a.b.0 .a.b.1 .a.b.2.c .g .h .i .k' ]]
  [[ ${JSON[.a.b.1]} == -2.5e3 && ${JSON[.a.b.2.c]} == 'x\"y\\' && ${JSON[.k]} == '[{,:}]\\\"' ]]
  json_get .g && [[ -z $REPLY ]]
  run -1 json_get .z
}

@test "what is no JSON is refused" {
  local bad
  for bad in '' x '"a"' null '{' '{"a":"b' '<html>' '{"a":1}}' '{"a":[1}' '{"a"}x' '{"a":"\"}' '{"a":1}{' '[}'; do
    ! json_parse "$bad" || { printf '%s was taken\n' "$bad"; return 1; }
  done
}

@test "nothing that is read is executed" {
  cd "$BATS_TEST_TMPDIR"
  json_parse '{"a[$(touch pwned)]":"$(touch pwned)","b":{"`touch pwned`":[1]},"":"x","*":"*"}'
  [[ ${#JSON[@]} == 4 && ${JSON[.]} == x && ${JSON[.\*]} == '*' ]]
  json_plain '$(touch pwned)`touch pwned`'
  [[ ! -e pwned ]]
}

@test "a sentence is shown without the escapes of its quotes" {
  json_plain 'a \"b\" \\n \\\" \u0007'
  [[ $REPLY == 'a "b" \n \" \u0007' ]]
}

@test "an old bash is refused before anything else is read" {
  local script
  cp -r "$SCRIPTS" "$BATS_TEST_TMPDIR/scripts"
  sed -i 's/< 404/< 99999/; /^source /i exit 99' "$BATS_TEST_TMPDIR/scripts/lib/json.sh"
  for script in $(cd "$SCRIPTS" && grep -l '/json.sh"' -- *.sh); do
    [[ $(grep -m 1 '^source' "$SCRIPTS/$script") == *json.sh* ]]
    run "$BATS_TEST_TMPDIR/scripts/$script" --help
    [[ $status == 1 && $output == 'bash 4.4 or newer is needed'* ]]
  done
}
