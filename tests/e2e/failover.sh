# shellcheck shell=bash
# Three control nodes in containers. run.sh sources this.
# shellcheck disable=SC2154

say "three control nodes: killing the leader with hyps chaos"
brokers=127.0.0.1:$((port + 30)),127.0.0.1:$((port + 31)),127.0.0.1:$((port + 32))
failover up --no-build --detach >"$work/up.log" 2>&1 || fail "compose.failover.yaml: $(tail -n 5 "$work/up.log")"
on_failover() { "$programs/hyps" --broker "$brokers" "$@"; }
is_redundant() { [[ $(on_failover get status 2>/dev/null) == *'survives the loss'* ]]; }
until_true 120 "three control nodes" is_redundant
on_failover deploy "$root/models/shapes.onnx"
on_failover chaos kill leader --project hyps-e2e-failover >"$work/chaos" 2>&1 ||
  fail "hyps chaos kill leader: $(cat "$work/chaos")"
say "$(tail -n 2 "$work/chaos")"
on_failover chaos heal --project hyps-e2e-failover
until_true 60 "the killed node to return" is_redundant
