#!/usr/bin/env bash
# The whole product in containers; README.md tells the story and the settings.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
here=$root/tests/e2e
work=$(mktemp -d /tmp/hyps-e2e.XXXXXX)
started=no
listeners=()
login=() # The options with which MQTT clients log in, once the cluster is closed.

say() { echo "e2e: $*"; }
fail() {
  echo "e2e: FAILED: $*" >&2
  exit 1
}
skip() {
  [[ ${E2E_REQUIRED:-0} == 0 ]] || fail "required, but would be skipped: $*"
  say "SKIPPED: $*"
  exit 0
}
# shellcheck source=tests/e2e/engine.sh
source "$here/engine.sh"

cleanup() {
  local code=$?
  trap - EXIT
  set +e
  if [[ $code != 0 && $started == yes ]]; then
    compose logs --no-color --tail 15 >&2
  fi
  kill "${listeners[@]}" 2>/dev/null
  if [[ $started == yes ]]; then
    take_down
    docker image rm "$image" >/dev/null 2>&1
  fi
  stop_engine
  rm -rf "$work"
  exit $code
}
trap cleanup EXIT

image=hyps-e2e
# Other tests run meanwhile. They use the default ports, and those from 10000.
port=$((9300 + RANDOM % 650))
ports_from() { # FIRST: the settings for a cluster's ports.
  echo BROKER_PORT="$1" PAGE_PORT=$(($1 + 1)) PEOPLE_PORT=$(($1 + 2)) TLS_PASSWORD_PORT=$(($1 + 3)) JOIN_PORT=$(($1 + 4)) \
    HTTP_PORT=$(($1 + 5)) METRICS_PORT=$(($1 + 6))
}
if docker compose version >/dev/null 2>&1; then
  compose_program=(docker compose)
elif command -v docker-compose >/dev/null; then
  compose_program=(docker-compose)
else
  skip "neither 'docker compose' nor docker-compose is installed: deploy/install.sh test"
fi
for tool in mosquitto_pub mosquitto_sub python3; do
  command -v $tool >/dev/null || skip "$tool is not installed: deploy/install.sh test"
done

# A budget of 4 MB a worker cuts the first fully connected layer (6.3 MB) in two at least.
# shellcheck disable=SC2046
export HYPS_IMAGE=$image BROKER_BIND=127.0.0.1 WORKER_MEMORY=4M WORKER_MEM_LIMIT=128m $(ports_from "$port")
export WORKER_ZONE=open # This applies to worker3 and worker4.
compose() { "${compose_program[@]}" --project-name hyps-e2e -f "$root/deploy/compose.yaml" "$@"; }
# A smaller cluster, which is the worker NAME of the one at PARENT's port: below NAME PORT PARENT MEMORY COMPOSE…
below() {
  # shellcheck disable=SC2046
  env $(ports_from "$2") PARENT_HOST="$gateway" PARENT_PORT=$(($3 + 2)) PARENT_JOIN_PORT=$(($3 + 4)) PARENT_ID="$1" \
    WORKER_MEMORY="$4" "${compose_program[@]}" --project-name "hyps-e2e-$1" -f "$root/deploy/compose.yaml" "${@:5}"
}
east() { below east $((port + 10)) "$port" 4M "$@"; }
south() { BROKER_BIND=127.0.0.1 below south $((port + 20)) $((port + 10)) 8M "$@"; }
second_machine() {
  BROKER_HOST=$gateway WORKER_NAME=second WORKER_ZONE='' "${compose_program[@]}" --project-name hyps-e2e-second \
    -f "$root/deploy/compose.worker.yaml" "$@"
}
failover() {
  C1_PORT=$((port + 30)) C2_PORT=$((port + 31)) C3_PORT=$((port + 32)) HTTP_PORT=$((port + 33))-$((port + 49)) \
    "${compose_program[@]}" --project-name hyps-e2e-failover -f "$root/deploy/compose.failover.yaml" "$@"
}
take_down() {
  local cluster
  for cluster in failover south east second_machine compose; do $cluster down --volumes >/dev/null 2>&1; done
}
# Compose takes most of a second to start, so the frequent commands go to Docker directly.
container() {
  docker ps --all --quiet --filter=label=com.docker.compose.{project=hyps-e2e,service="$1",oneoff=False}
}
cli() { docker exec "$(container manager)" hyps "$@"; }
authority() { docker exec "$(container authority)" hyps "$@"; }
field() { python3 -c "import json, sys; print(json.load(sys.stdin)['$1'])"; }
http_says() { # TEXT SCHEME CURL-OPTION…
  [[ $(curl --silent --max-time 20 --write-out 'status %{http_code}' --data-binary "@$root/models/images/star.jpg" "${@:3}" \
    "$2://127.0.0.1:$HTTP_PORT/v1/models/shapes/infer" | grep -oE '"label":"[a-z]+"|status [0-9]+$' | head -n 1) == *"$1"* ]]
}

# until_true SECONDS WHAT COMMAND…
until_true() {
  local seconds=$1 what=$2 end
  end=$((SECONDS + seconds))
  shift 2
  until "$@"; do
    ((SECONDS < end)) || fail "waited $seconds s for: $what"
    sleep 0.3
  done
}

# The number of elements of `hyps get $1 -o json` for which Python's $2 holds of `x`.
count_of() {
  cli get "$1" -o json 2>/dev/null |
    python3 -c "import json, sys; print(sum(1 for x in json.load(sys.stdin)['$1'] if $2))" 2>/dev/null || echo 0
}
workers_online() { [[ $(count_of workers "x['online']") == "$1" ]]; }
off_workers() { [[ $(count_of partitions "x['worker'] == '$1'") == 0 && $(count_of partitions "x['worker']") != 0 ]]; }

# Appends what is published on topic $1 to file $2 once the broker has confirmed the subscription.
listen() { # TOPIC FILE [OPTION…]
  stdbuf -oL mosquitto_sub -V 5 -p "$port" "${login[@]}" -t "$1" -q 1 -d "${@:3}" >"$2" 2>&1 &
  listeners+=($!)
  until_true 20 "a subscription to $1" grep -qs '^Subscribed' "$2"
}

publish() {
  local file=$1 job
  job=$file-$((++jobs_sent))
  echo "$job $file" >>"$work/jobs"
  mosquitto_pub -V 5 -p "$port" "${login[@]}" -q 1 -t "hyps/$model/input" -f "$root/models/images/$file" \
    -D publish user-property job-id "$job"
}
publish_all() {
  local file
  while IFS=$'\t' read -r file _; do
    [[ $file == '#'* ]] || publish "$file"
  done <"$root/models/images/expected.tsv"
}

answers_right() {
  local code=0
  python3 "$here/answers.py" "$root/models/images/expected.tsv" "$work/jobs" "$answers_from" \
    >"$work/verdict" 2>&1 || code=$?
  [[ $code != 1 ]] || fail "wrong answers: $(cat "$work/verdict")"
  return $code
}
count_lines() { grep -c "$1" "$2" || true; }
accepted() { (($(count_lines '"event":"accepted"' "$work/events") >= jobs_sent)); }
answered() { (($(count_lines '^{' "$work/answers") >= $1)); }

start_engine
make_base_image
programs=${E2E_BIN:-${HYPS_BIN:-$root/build/release/bin}}
way=${E2E_IMAGE:-$([[ -x $programs/hyps-hub ]] && echo prebuilt || echo source)}
say "building the image ($way)"
build_image "$image" "$way" "$programs"
say "the image has $(($(docker image inspect --format '{{.Size}}' "$image") / 1000000)) MB"
gateway=$(docker network inspect bridge --format '{{(index .IPAM.Config 0).Gateway}}')
[[ $gateway == *.*.*.* ]] || gateway=172.17.0.1

say "starting broker, hub, manager, voter, gateway and four workers"
started=yes
compose up --no-build --detach >"$work/up.log" 2>&1 || fail "compose up: $(tail -n 5 "$work/up.log")"
until_true 60 "four workers online" workers_online 4
[[ $(docker inspect --format '{{.HostConfig.Memory}}' "$(container worker1)") == 134217728 ]] ||
  fail "worker1 has no memory limit"
[[ $(compose exec -T worker1 id -u | tr -d '\r') == 10001 ]] || fail "a worker runs as root"
docker exec "$(container mosquitto)" test -w /var/lib/hyps/broker || fail "the broker cannot write to its folder"

[[ $(curl --silent "http://127.0.0.1:$PAGE_PORT/") == *'<title>hyps</title>'* ]] || fail "no page is served"
websocket_status() { # ORIGIN. Without a key, an admitted request gets status 400.
  curl --silent --output /dev/null --write-out '%{http_code}' -H 'Upgrade: websocket' -H "Origin: $1" "http://127.0.0.1:$PAGE_PORT/"
}
[[ $(websocket_status "http://127.0.0.1:$PAGE_PORT") == 400 ]] || fail "the dashboard may not open a WebSocket"
[[ $(websocket_status https://other.example) == 403 ]] || fail "another site may open a WebSocket"

[[ $(cli models) == *yolox-nano* ]] || fail "hyps models lists nothing in the image"

say "deploying a model from the host, as docs/install.md shows"
compose run --rm --no-deps -T --volume "$root/models:/models:ro" manager hyps deploy /models/shapes.onnx
horizontal=$(count_of partitions "x['kind'] == 'horizontal'")
((horizontal >= 2)) || fail "$horizontal H-partitions; workers of 4 MB need two at least"
holders=$(cli get partitions -o json | python3 -c \
  "import json, sys; print(len({x['worker'] for x in json.load(sys.stdin)['partitions']}))")
((holders >= 2)) || fail "all partitions are on one worker"

say "sending an image with curl"
until_true 60 "a result over HTTP" http_says star http
[[ ${FFMPEG:-no} == no ]] || compose exec -T gateway ffmpeg -version >/dev/null || fail "the image has no ffmpeg"

model=shapes jobs_sent=0
answers_from=$work/answers
listen hyps/shapes/output "$work/answers"
listen hyps/shapes/events "$work/events"
# This subscriber leaves immediately, and returns only after the broker has been killed.
persistent=(-V mqttv311 --disable-clean-session --id e2e-away)
mosquitto_sub -p "$port" -t hyps/shapes/output -q 1 "${persistent[@]}" -E -W 20
say "publishing one picture with mosquitto_pub -f"
publish star.jpg
until_true 60 "its answer" answers_right
say "answer: $(grep '^{' "$work/answers" | cut -c 1-160)"

say "publishing all pictures twice, and killing worker2 (docker kill) after the tenth answer"
victim=$(container worker2)
{
  until_true 60 "ten answers" answered 10
  docker kill "$victim" >/dev/null
} &
killer=$!
publish_all
publish_all
wait $killer
until_true 120 "the answers of all jobs" answers_right
say "$(cat "$work/verdict"); $(count_lines '"event":"recovered"' "$work/events") partitions recovered"
until_true 30 "worker2 to be missed" workers_online 3
until_true 30 "every partition on another worker" off_workers worker2

say "killing the hub with accepted jobs, while the workers are held"
others=("$(container worker1)" "$(container worker3)" "$(container worker4)")
docker pause "${others[@]}" >/dev/null
publish_all
until_true 60 "acceptance of all jobs" accepted
if answers_right; then fail "held workers cannot have finished every job"; fi
docker kill "$(container hub)" >/dev/null
compose start hub >/dev/null 2>&1
docker unpause "${others[@]}" >/dev/null
until_true 120 "the answers of all jobs" answers_right
say "$(cat "$work/verdict"); $(count_lines '"event":"resumed"' "$work/events") jobs resumed"

say "killing the broker with accepted jobs, while a subscriber with a persistent session is away"
kill "${listeners[0]}"
docker pause "${others[@]}" >/dev/null
publish_all
until_true 60 "acceptance of all jobs" accepted
docker kill "$(container mosquitto)" >/dev/null
docker unpause "${others[@]}" >/dev/null
docker start "$(container mosquitto)" >/dev/null
is_idle() { [[ $(cli get status -o json 2>/dev/null | grep -oE '"jobs_(running|waiting)": ?0\b' | wc -l) == 2 ]]; }
until_true 120 "the end of all jobs" is_idle
listen hyps/shapes/output "$work/kept" "${persistent[@]}"
answers_from=$work/kept
until_true 120 "all results from before and after the broker's death" answers_right
say "$(cat "$work/verdict")"
kill "${listeners[-1]}"

say "publishing 80 images once with MQTT 3.1.1, and killing the hub and a worker meanwhile"
"$root/tests/recovery/publisher.py" "$port" 80 >"$work/plain" 2>&1 &
publisher=$!
for victim in "$(container hub)" "${others[1]}"; do
  docker kill "$victim" >/dev/null
  sleep 1
  docker start "$victim" >/dev/null
done
wait $publisher || fail "the plain publisher: $(cat "$work/plain")"
say "$(cat "$work/plain")"
compose start worker2 >/dev/null 2>&1
until_true 60 "worker2 to return" workers_online 4

if [[ -x $programs/hyps ]]; then
  say "pausing worker1 (docker pause), then slowing it (docker update), with hyps chaos"
  for deed in "pause worker1 --seconds 3" "slow worker1 --percent 20 --seconds 3"; do
    # shellcheck disable=SC2086
    "$programs/hyps" --broker "127.0.0.1:$port" chaos $deed --project hyps-e2e >"$work/chaos" 2>&1 ||
      fail "hyps chaos $deed: $(cat "$work/chaos")"
    say "$(tail -n 1 "$work/chaos")"
  done

  say "corrupting each kind of step on one of three replicas"
  # Replicas need a third worker in the safe zone, which is the default.
  WORKER_ZONE='' compose up --no-build --no-deps --detach worker3 >/dev/null 2>&1
  cli deploy /usr/local/share/hyps/models/shapes.onnx --name voted --replicas 3
  on_host() { "$programs/hyps" --broker "127.0.0.1:$port" "$@"; }
  faulty=$(on_host get partitions | awk '$1 == "voted" && $2 ~ /^(ingest|v01|report)$/ && ++steps[$4] == 3 && !seen++ { print $4 }')
  is_caught() { # STEP
    on_host chaos corrupt "$faulty" --step "$1" --model voted --jobs 1 --watch 1 --project hyps-e2e >"$work/chaos" 2>&1 ||
      fail "hyps chaos corrupt: $(cat "$work/chaos")"
    grep -E "^votes +[1-9].*quarantined: $faulty$" "$work/chaos"
  }
  for step in ingest network report; do until_true 90 "a vote against the $step of $faulty" is_caught $step; done
  on_host chaos heal --project hyps-e2e
  is_released() {
    on_host infer --model voted "$root"/models/images/*.jpg >/dev/null
    [[ $(count_of workers "x['reputation']['quarantined']") == 0 ]]
  }
  until_true 120 "the end of the quarantine" is_released
  cli remove voted --force
fi

# shellcheck source=tests/e2e/closed.sh
source "$here/closed.sh"

say "three levels: a cluster that is a worker of this one, and one that is a worker of that"
{
  PARENT_TOKEN=$token east up --no-build --detach worker1 manager authority &&
    PARENT_TOKEN=$(east exec -T authority hyps token create --zone open -o json | field token) \
      south up --no-build --detach worker1 worker2 manager
} >"$work/up.log" 2>&1 || fail "the clusters below: $(tail -n 5 "$work/up.log")"
all_below() { [[ $(count_of workers "x['id'] == 'east' and x['memory_bytes'] > 10 * 2**20") == 1 ]]; }
until_true 90 "east, with the memory of what is below it" all_below
cli deploy /usr/local/share/hyps/models/shapes.onnx --name deep --pin /fc1/Gemm=east
model=deep
rm "$work/jobs"
listen hyps/deep/output "$work/deep"
answers_from=$work/deep
publish star.jpg
until_true 60 "an answer that three levels have made" answers_right
parts_below() { "$1" exec -T manager hyps get partitions -o json | python3 -c "import json, sys; print(len(json.load(sys.stdin)['partitions']))"; }
say "$(parts_below east) partitions in the middle, $(parts_below south) below"
(($(parts_below south) >= 1)) || fail "nothing went to the lowest level"
east_hub=$(east ps --quiet hub)
victims=("$(south ps --quiet worker1)" "$east_hub" "$(container manager)")
publish_all
docker kill "${victims[@]}" >/dev/null
docker start "$east_hub" >/dev/null
until_true 120 "the answers, with somebody killed at each level" answers_right
say "$(cat "$work/verdict"), with a worker, a hub and a manager killed, each at another level"

# shellcheck source=tests/e2e/secure.sh
source "$here/secure.sh"

if [[ ${ETCD:-no} == yes && -x $programs/hyps ]]; then
  take_down
  # shellcheck source=tests/e2e/failover.sh
  source "$here/failover.sh"
else
  say "SKIPPED: three control nodes in containers; only with --all"
fi

say "taking everything down"
take_down
[[ -z $(docker ps --all --quiet --filter label=com.docker.compose.project=hyps-e2e) ]] ||
  fail "containers are left"
say "passed in $SECONDS s"
