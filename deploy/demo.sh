#!/usr/bin/env bash
# Shows on one machine what hyps does: builds it, starts a cluster of real processes, classifies the
# shipped pictures, then kills a worker and the hub in the middle of a job and shows that the job went
# on from its checkpoint. Leaves nothing running. Exit code 0 only if every answer was right and no
# stored partition was computed again.
set -euo pipefail
cd "$(dirname "$0")/.."

workers=4
memory=4M # of each worker; the model's largest layer has 6 MB, so it must be cut into H-partitions
bin=build/dev/bin
scratch=$(mktemp -d -t hyps-demo-XXXXXX)
cluster=
watcher=

say() { printf '\n\033[1m== %s\033[0m\n' "$*"; }
fail() {
  echo "demo.sh: $*" >&2
  exit 1
}
clean_up() {
  [[ -z $watcher ]] || kill "$watcher" 2>/dev/null || true
  if [[ -n $cluster ]]; then
    kill -CONT "${frozen:-$cluster}" 2>/dev/null || true
    kill -INT "$cluster" 2>/dev/null || true
    wait "$cluster" 2>/dev/null || true
  fi
  rm -rf "$scratch"
}
trap clean_up EXIT

say "1. Installing dependencies and building (this takes minutes the first time)"
deploy/install.sh dev
deploy/compiler/build.sh dev

export HOME=$scratch # so that `hyps up` of this user, if one runs, is left alone
begin=$SECONDS

say "2. Starting a broker, a hub, a manager, a voter and $workers workers with $memory for partitions each"
# Step 5 freezes a worker. With the default threshold, the hub would replace it within a second.
HYPS_WORKER_SILENCE_PHI=100 "$bin/hyps" up --workers $workers --memory $memory --dir "$scratch/cluster" >"$scratch/up.log" 2>&1 &
cluster=$!
for _ in $(seq 700); do
  grep -q 'The cluster is up' "$scratch/up.log" && break
  kill -0 "$cluster" 2>/dev/null || { cat "$scratch/up.log"; fail "the cluster did not start"; }
  sleep 0.1
done
grep -q 'The cluster is up' "$scratch/up.log" || fail "the cluster did not start within 70 s"
grep -E '^(broker|workers|pids)' "$scratch/up.log"
pid_of() { grep '^pids' "$scratch/up.log" | grep -oE "\b$1 [0-9]+" | cut -d' ' -f2; }

say "3. Deploying the model: the manager splits it and places the partitions"
"$bin/hyps" deploy models/shapes.onnx
"$bin/hyps" get partitions

exec {events}< <(exec "$bin/hyps" logs --follow)
watcher=$!

say "4. Classifying the sample images"
mapfile -t pictures < <(cut -f1 models/images/expected.tsv | grep -v '^#' | sed 's|^|models/images/|')
"$bin/hyps" infer "${pictures[@]}" | tee "$scratch/answers"
wrong=0
while IFS=$'\t' read -r file label _; do
  [[ $file == \#* ]] && continue
  grep -qE "images/$file +$label " "$scratch/answers" || {
    echo "WRONG: $file should be $label"
    wrong=$((wrong + 1))
  }
done <models/images/expected.tsv
[[ $wrong == 0 ]] || fail "$wrong results are wrong"
echo "all ${#pictures[@]} results are correct"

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
"$bin/hyps" infer models/images/star.jpg -o json >"$scratch/answer.json" &
question=$!
stored=0
# Until the kill, nothing here starts a process or writes a file: on a busy machine, either can take so long that the job finishes.
while ((stored < before)) && read -r -t 10 -u "$events" job _ _ event _; do
  [[ $event != stored ]] || stored=$((stored + 1))
done
kill -9 "$victim_pid" "$hub_pid"
unset frozen
echo "killed with $stored partitions of job ${job:-?} stored"
wait "$question" || fail "the interrupted job returned no result"

say "6. What happened to that job (ms since it was accepted)"
"$bin/hyps" logs "$job" | tee "$scratch/timeline"
grep -q '"label": "star"' "$scratch/answer.json" || fail "the interrupted job's result is wrong"
grep -q ' resumed ' "$scratch/timeline" || fail "the hub was not killed in the middle of the job"
again=$(awk '$3 == "stored" { done[$4] = 1 } $3 == "started" && done[$4] { print $4 }' "$scratch/timeline")
[[ -z $again ]] || fail "stored partitions were recomputed: $again"
kept=$(awk '$3 == "resumed" { exit } $3 == "stored" { printf "%s ", $4 }' "$scratch/timeline")
moved=$(awk '$3 == "resumed" { after = 1 } after && $3 == "stored" { printf "%s(%s) ", $4, $5 }' "$scratch/timeline")
cat <<END

The result is correct. Restored from checkpoints, not recomputed: $kept
Computed after the kills, as partition(worker): $moved
The demo took $((SECONDS - begin)) s, excluding the build.
END
