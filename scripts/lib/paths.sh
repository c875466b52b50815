# shellcheck shell=bash
# JSON as lines, for the few fields that the scripts need. It runs under bash 3.2.

# json_paths reads a JSON object or list, and prints a line for each value in it: its path, such as .values.0.slot, a
# tab, and the value as it is written, without quotes. It fails if the input is cut off, or is not such a thing.
json_paths() {
  LC_ALL=C awk '
    { text = text $0 " " }
    END {
      while (match(text, /"([^"\\]|\\.)*"|[-+.0-9A-Za-z]+|[^ \t\r]/)) {
        token = substr(text, RSTART, RLENGTH)
        text = substr(text, RSTART + RLENGTH)
        if (ended || token == "\"") exit 1
        if (token == "{" || token == "[") {
          prefix[depth + 1] = prefix[depth] name[depth] "."
          closer[++depth] = token == "{" ? "}" : "]"
          name[depth] = 0
          wants_name = token == "{"
        } else if (!depth) {
          exit 1
        } else if (token == "}" || token == "]") {
          if (token != closer[depth--]) exit 1
          ended = !depth
        } else if (token == ",") {
          wants_name = closer[depth] == "}"
          if (!wants_name) name[depth]++
        } else if (token == ":") {
          wants_name = 0
        } else {
          if (token ~ /^"/) token = substr(token, 2, length(token) - 2)
          if (wants_name) name[depth] = token; else print prefix[depth] name[depth] "\t" token
        }
      }
      exit !ended
    }'
}

# path_get PATH LINES sets REPLY to the value at a path in the lines of json_paths. It fails if there is none.
path_get() {
  REPLY=$(printf '%s\n' "$2" | awk -F '\t' -v path="$1" '$1 == path { print $2; found = 1 } END { exit !found }')
}

# json_plain TEXT is printable for a sentence in JSON: \" and \\ become what they stand for.
json_plain() {
  local unescape='s/\\\(["\\]\)/\1/g'
  printable "$(LC_ALL=C sed "$unescape" <<<"$1")"
}
