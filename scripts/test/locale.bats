#!/usr/bin/env bats
# A locale that is not installed.

setup() { load helpers; }

@test "a locale that is not installed is complained of once, by bash itself, and names the language" {
  local said
  said=$(LC_ALL=pt_XX.UTF-8 "$CLIENT" 'ação' 2>&1 </dev/null) || true
  [[ $said == *'"ação"'* && $(grep -c setlocale <<<"$said") == 1 ]] || { printf '%s\n' "$said"; return 1; }
  said=$(LC_ALL=pt_XX.UTF-8 "$CLIENT" --help 2>/dev/null)
  [[ $said == Uso:* ]]
}
