# Turns the events of go test -json into a report. It fails if a test failed or skipped itself, or if none passed.
def name: "\(.Package) \(.Test)";
def count(action): map(select(.Test and .Action == action)) | length;
def names(condition): map(select(condition) | name);

# go test counts the panic of a stray goroutine as output of the last test, even if that has passed.
(names(.Action == "pass" or .Action == "skip" and .Test == null)
  - names(.Output // "" | startswith("panic: ") or startswith("fatal error: "))
  | map({key: ., value: true}) | from_entries) as $fine
| (.[] | select(.Output and (($fine[name] | not) and (.Output | startswith("=== ") | not) or (.Output | startswith("ok  "))))
  | .Output),
  (.[] | select(.Test and (.Action == "fail" or .Action == "skip")) | "\(.Action | ascii_upcase): \(name)\n"),
  "\(count("pass")) passed, \(count("fail")) failed, \(count("skip")) skipped\(
    names(.Output // "" | contains("PAXOS_SECURE=1, drawn")) | unique | length
    | if . > 0 then "; \(.) drew TLS and users" else "" end)\n",
  if count("pass") == 0 or count("fail") + count("skip") > 0 then "" | halt_error(1) else empty end
