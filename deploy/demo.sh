#!/usr/bin/env bash
# Builds hyps, starts a cluster on this machine, and publishes images to it with mosquitto_pub. It then kills a worker and
# the hub during a job, and finally lets replicas catch a worker that computes wrongly. It leaves nothing running.
# The exit code is 0 only if every image got the right result, and no stored partition was computed again.
#
# With --watch, it keeps the cluster running with a stream of images instead, so that you can cause the faults yourself.
set -euo pipefail
cd "$(dirname "$0")/.."

workers=4
memory=4M # of each worker; the model's largest layer has 6 MB, so it must be cut into H-partitions
bin=build/dev/bin
scratch=$(mktemp -d -t hyps-demo-XXXXXX)
cluster=
watchers=()

say() { printf '\n\033[1m== %s\033[0m\n' "$*"; }
fail() {
  echo "demo.sh: $*" >&2
  exit 1
}
clean_up() {
  kill "${watchers[@]}" 2>/dev/null || true
  if [[ -n $cluster ]]; then
    kill -CONT "$cluster" "${frozen:-$cluster}" 2>/dev/null || true
    kill -INT "$cluster" 2>/dev/null || true
    wait "$cluster" 2>/dev/null || true
  fi
  rm -rf "$scratch"
}
trap clean_up EXIT

[[ $# == 0 || $* == --watch ]] || fail "usage: deploy/demo.sh [--watch]"

say "1. Installing dependencies and building (this takes minutes the first time)"
deploy/install.sh dev
deploy/compiler/build.sh dev

[[ $* == --watch ]] || export HOME=$scratch # so that `hyps up` of this user, if one runs, is left alone
begin=$SECONDS

say "2. Starting a broker, a hub, a manager, a voter and $workers workers with $memory for partitions each"
# Step 5 freezes a worker, and a job must wait for it. By default, the hub would replace it within a second,
# and a backlog or a slow task would already have given other workers copies of its partitions.
objective=()
if [[ $* != --watch ]]; then
  export HYPS_WORKER_SILENCE_PHI=100 HYPS_HELP_AFTER_MS=0 HYPS_STRAGGLER_AFTER_MS=60000
  objective=(--objective latency)
fi
HYPS_SHOW_PICTURES=true "$bin/hyps" up --workers $workers --memory $memory --dir "$scratch/cluster" >"$scratch/up.log" 2>&1 &
cluster=$!
for _ in $(seq 700); do
  grep -q 'The cluster is up' "$scratch/up.log" && break
  kill -0 "$cluster" 2>/dev/null || { cat "$scratch/up.log"; fail "the cluster did not start"; }
  sleep 0.1
done
grep -q 'The cluster is up' "$scratch/up.log" || fail "the cluster did not start within 70 s"
grep -E '^(broker|workers|pids)' "$scratch/up.log"
pid_of() { grep '^pids' "$scratch/up.log" | grep -oE "\b$1 [0-9]+" | cut -d' ' -f2; }

HYPS_BROKER=$(awk '$1 == "broker" { print $2 }' "$scratch/up.log")
export HYPS_BROKER
port=${HYPS_BROKER#*:}

say "3. Deploying the model: the manager splits it and places the partitions"
"$bin/hyps" deploy models/shapes.onnx "${objective[@]}"
"$bin/hyps" get partitions

if [[ $* == --watch ]]; then
  say "4. Publishing five images per second until you press Ctrl-C"
  cat <<END
$(grep '^Dashboard' "$scratch/up.log")

Open that address, or run \`$bin/hyps watch\`. Then try these in another terminal:

  $bin/hyps chaos kill w2       # Its partitions move, and its jobs resume from their checkpoints.
  $bin/hyps chaos kill hub      # The hub restarts from RocksDB, and no image is lost.
  $bin/hyps chaos heal
  $bin/hyps deploy models/shapes.onnx --replicas 3
  $bin/hyps chaos corrupt w3    # The others outvote it, and it is quarantined.
END
  trap 'exit 0' INT TERM
  while kill -0 "$cluster"; do
    for file in models/images/*.jpg; do
      mosquitto_pub -p "$port" -q 1 -t hyps/shapes/input -f "$file" 2>/dev/null || true # You may have killed the broker.
      sleep 0.2
    done
  done
  fail "the cluster has stopped"
fi

exec {events}< <(exec "$bin/hyps" logs --follow)
watchers+=($!)
# The retained status arrives once the subscription is in force.
exec {results}< <(exec mosquitto_sub -p "$port" -q 1 -t hyps/shapes/output -t hyps/hub/hub/status)
watchers+=($!)
read -r -t 60 -u "$results" _ || fail "mosquitto_sub did not connect"

declare -A awaited=()
publish() { # FILE LABEL. The topic's last level returns as the result's source.
  awaited[$1]=$2
  mosquitto_pub -p "$port" -q 1 -t "hyps/shapes/input/$1" -f "models/images/$1"
}
check_results() {
  local result file label
  while ((${#awaited[@]} > 0)); do
    read -r -t 120 -u "$results" result || fail "no result for ${!awaited[*]}"
    [[ $result =~ \"source\":\"([^\"]+) && -v awaited[${BASH_REMATCH[1]}] ]] || continue
    file=${BASH_REMATCH[1]} label=${result#*\"label\":\"}
    [[ ${label%%\"*} == "${awaited[$file]}" ]] || fail "$file is a ${awaited[$file]}, but its result is $result"
    printf '%-24s %s\n' "$file" "${label%%\"*}"
    unset "awaited[$file]"
  done
}

say "4. Publishing the sample images: mosquitto_pub -q 1 -t hyps/shapes/input/NAME -f FILE"
while IFS=$'\t' read -r file label _; do
  [[ $file == \#* ]] || publish "$file" "$label"
done <models/images/expected.tsv
count=${#awaited[@]}
check_results
echo "all $count results are correct"

# A worker is frozen first, so that the next job is certain to be in its middle when worker and hub are
# killed: the worker whose first partition comes last.
read -r victim first before < <("$bin/hyps" get partitions |
  awk 'NR > 1 && !seen[$4]++ { worker = $4; first = $2; before = NR - 2 } END { print worker, first, before }')
victim_pid=$(pid_of "$victim")
frozen=$victim_pid
hub_pid=$(pid_of hub)
say "5. Freezing $victim (it runs $first), sending an image, then killing $victim and the hub with SIGKILL"
while read -r -t 0.5 -u "$events" _; do :; done # the events of the earlier jobs
kill -STOP "$victim_pid"
publish star.jpg star
stored=0
# Until the kill, nothing here starts a process or writes a file: on a busy machine, either can take so long that the job finishes.
while ((stored < before)) && read -r -t 10 -u "$events" job _ _ event _; do
  [[ $event != stored ]] || stored=$((stored + 1))
done
read -r -t 0.2 -u "$results" _ || true # Meanwhile, the frozen worker gets its task.
kill -STOP "$cluster"                   # Otherwise, `hyps up` restarts the hub immediately.
kill -9 "$victim_pid" "$hub_pid"
unset frozen
echo "killed with $stored partitions of job ${job:-?} stored"
publish heart.jpg heart
echo "published heart.jpg while the hub is dead; restarting the hub"
kill -CONT "$cluster"
check_results

say "6. What happened to that job (ms since it was accepted)"
"$bin/hyps" logs "$job" | tee "$scratch/timeline"
grep -q ' resumed ' "$scratch/timeline" || fail "the hub was not killed in the middle of the job"
again=$(awk '$3 == "stored" { done[$4] = 1 } $3 == "started" && done[$4] { print $4 }' "$scratch/timeline")
[[ -z $again ]] || fail "stored partitions were recomputed: $again"
kept=$(awk '$3 == "resumed" { exit } $3 == "stored" { printf "%s ", $4 }' "$scratch/timeline")
moved=$(awk '$3 == "resumed" { after = 1 } after && $3 == "stored" { printf "%s(%s) ", $4, $5 }' "$scratch/timeline")
cat <<END

The result is correct. Restored from checkpoints, not recomputed: $kept
Computed after the kills, as partition(worker): $moved
END

say "7. Deploying the model with three replicas, and making one worker compute wrongly"
"$bin/hyps" chaos heal
"$bin/hyps" deploy models/shapes.onnx --name voted --replicas 3
faulty=$("$bin/hyps" get partitions | awk '$1 == "voted" && !seen++ { print $4 }')
"$bin/hyps" chaos corrupt "$faulty" --model voted --image models/images/star.jpg --jobs 1 |
  grep -v 'hyps chaos heal' | tee "$scratch/report" || fail "a result was wrong"
grep -q "quarantined: $faulty$" "$scratch/report" || fail "$faulty was not caught"
"$bin/hyps" chaos heal
printf '\nThe demo took %d s, excluding the build.\n' $((SECONDS - begin))
