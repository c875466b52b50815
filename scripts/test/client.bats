#!/usr/bin/env bats
# paxos-client.sh: as a command and as a menu.

setup() {
  load helpers
}

@test "a value is sent and read back" {
  need_nodes
  local value="bats $BATS_TEST_NAME $RANDOM \"'\\ \$(id) é"
  run -0 "$CLIENT" send "$value"
  [[ $output =~ ^Applied\ at\ slot\ ([0-9]+) ]]
  run -0 "$CLIENT" --slot "${BASH_REMATCH[1]}" read
  [[ $output == *"$value"* ]]
}

@test "each number is a choice" {
  need_nodes
  local n
  run -0 "$CLIENT" 2 'by number'
  run -0 "$CLIENT" 7 'by number, directly'
  for n in 1 3 4 5 6 8; do
    run -0 "$CLIENT" "$n"
  done
}

@test "the same key applies once" {
  need_nodes
  local key=bats-$RANDOM-$RANDOM first
  run -0 "$CLIENT" --key "$key" send once
  first=$output
  run -0 "$CLIENT" --key "$key" --client client2 send once
  [[ $output == "$first" ]]
  run -4 "$CLIENT" --key "$key" send other
}

@test "the menu goes on after bad input and ends with it" {
  need_nodes
  run -0 "$CLIENT" <<<$'\nx\n$(id)\n99\n1\nnobody\n2\nfrom the menu\n6\nq\n2\nnever'
  [[ $output == *'Applied at slot'* && $output == *leads* && $output != *never* ]]
  run -0 "$CLIENT" </dev/null
}

@test "a key is set, read, listed and deleted" {
  need_nodes
  local key="bats/$RANDOM-$RANDOM/..//é \$(id)?&%"
  run -3 "$CLIENT" get "$key"
  run -0 "$CLIENT" put "$key" 'one "value"'
  [[ $output == *'Applied at slot'* ]]
  run -0 "$CLIENT" --client client2 get "$key"
  [[ $output == 'one "value"' ]]
  run -0 "$CLIENT" --consistency bounded --max-age 500ms get "$key"
  [[ $output == 'one "value"' ]]
  run -0 "$CLIENT" --limit 5 list "$key"
  [[ ${#lines[@]} == 2 && ${lines[1]} == "$key"*'one "value"'* ]]
  run -0 "$CLIENT" delete "$key"
  run -0 "$CLIENT" delete "$key"
  [[ $output == *'no such key'* ]]
}

@test "a list ends at its limit" {
  need_nodes
  local i prefix=bats/$RANDOM-$RANDOM
  for i in 1 2 3; do "$CLIENT" put "$prefix/$i" v >/dev/null 2>&1; done
  run -0 "$CLIENT" --limit 2 list "$prefix"
  [[ $output == */2' '* && $output != */3' '* && $output == *'3 keys in all'* ]]
}

@test "a write of a key under one key is done once" {
  need_nodes
  local key=bats-$RANDOM-$RANDOM first
  run -0 "$CLIENT" --key "$key" put "bats/$key" once
  first=${lines[0]}
  run -0 "$CLIENT" --key "$key" --client client2 put "bats/$key" once
  [[ ${lines[0]} == "$first" ]]
  run -4 "$CLIENT" --key "$key" put "bats/$key" other
}

@test "keys in the menu: the session sees what it wrote" {
  need_nodes
  run -0 "$CLIENT" <<<$'9\nbats/menu\nwritten\n10\nbats/menu\ns\n10\nbats/menu\nnonsense\n12\nbats/menu\n\n11\nbats/menu\n9\n\nq'
  [[ $output == *$'\nwritten\n'* && $output == *'"nonsense" is not a consistency level'* && $output == *'Nothing was sent'* ]]
}

@test "members are listed by the newest configuration" {
  need_nodes
  run -0 "$CLIENT" members
  [[ $output == *'configuration '*acceptor3*votes*learner2*learns* ]]
}
