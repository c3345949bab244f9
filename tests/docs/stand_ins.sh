# shellcheck shell=bash
# For the pages' commands: those that need another machine, root, a container engine or a download, and those that go
# on until Ctrl-C. Everything else runs as it is written.
set -eEuo pipefail
where=
exec 3>&2
trap 'echo "docs: $where failed:" >&3; tail -n 20 "$out" >&3' ERR

at() { # PAGE:LINE FILE: what the next commands say goes to FILE
  where=$1 out=$2
  exec >"$out" 2>&1
}
fail() {
  echo "$*"
  return 1
}
until_says() { # FILE TEXT
  for _ in {1..600}; do
    if grep -qF "$2" "$1" 2>/dev/null; then return; fi
    command sleep 0.1
  done
  cat "$1"
  fail "waited a minute for '$2' in $1"
}

# What the reader has by now.
begin() { # PAGE
  out=$SANDBOX/out/begin
  exec >"$out" 2>&1
  case $1 in
    README | tutorial | install | recovery | first-camera) ;;
    *)
      hyps init
      hyps join 127.0.0.1 TOKEN --name w2
      hyps join 127.0.0.1 TOKEN --name w3
      hyps deploy models/shapes.onnx
      hyps infer photo.jpg
      ;;
  esac
  [[ $1 != operate ]] || hyps camera add door clip.mp4
}

# An installed cluster: the broker's settings, and those that `hyps init` and `hyps join` write.
settings() { # FILE ID MORE…
  printf '%s\n' "id: $2" "broker_port: $BROKER" "${@:3}" >"$SANDBOX/etc/hyps/$1.yaml"
}
declare -A pids=()
service() { # start|stop|restart NAME
  if [[ $1 != start && -n ${pids[$2]:-} ]]; then
    kill "${pids[$2]}"
    wait "${pids[$2]}" || true
  fi
  [[ $1 != stop ]] || return 0
  local etc=$SANDBOX/etc/hyps program=hyps-${2%-*}
  if [[ $2 == broker ]]; then
    deploy/package/broker "$etc/mosquitto.conf" &
  else
    "$program" --config "$etc/$2.yaml" >>"$SANDBOX/out/$2.log" 2>&1 &
  fi
  pids[$2]=$!
}
online() { # WORKER
  for _ in {1..100}; do
    if command hyps get workers 2>/dev/null | grep -E "^$1 +online"; then return; fi
    command sleep 0.1
  done
  fail "$1 does not come"
}
knows() { # HELP WORD…: are all options among the words in it?
  local word
  for word in "${@:2}"; do
    [[ $word != -* ]] || grep -qE -e "(^|[ ,])${word%%=*}\b" <<<"$1" || fail "there is no option $word in: $1"
  done
}
until_ctrl_c() {
  timeout --signal=INT 2 "$@" || [[ $? == 124 ]]
}
last_job() { command hyps get jobs | awk 'NR == 2 { print $1 }'; }

interrupted_job() { command hyps get incidents -o json | python3 -c 'import json, sys; print(json.load(sys.stdin)["incidents"][0]["jobs"][0])'; }

hyps() {
  if [[ "$*" == *INTERRUPTED_JOB ]]; then set -- "${@//INTERRUPTED_JOB/$(interrupted_job)}"; fi
  if [[ "$*" == *JOB* ]]; then set -- "${@//JOB/$(last_job)}"; fi
  case "$*" in
    'up --port '*) # one of several, and the reader goes to the next terminal
      command hyps "$@" >"$SANDBOX/out/up-$3" 2>&1 &
      until_says "$SANDBOX/out/up-$3" 'The cluster is up'
      command sleep 13
      ;;
    up*)
      for name in "${!pids[@]}"; do service stop "$name"; done
      export HYPS_BROKER=127.0.0.1:$BROKER
      : >"$SANDBOX/out/up"
      env hyps "$@" --port "$BROKER" >"$SANDBOX/out/up" 2>&1 &
      pids=([up]=$!)
      until_says "$SANDBOX/out/up" 'The cluster is up'
      cat "$SANDBOX/out/up"
      ;;
    init*)
      knows "$(command hyps init --help)" "$@"
      export HYPS_BROKER=127.0.0.1:$BROKER
      settings hub hub "data_folder: $SANDBOX/var/lib/hyps/hub"
      [[ $* != *--home-assistant* ]] || echo 'home_assistant: homeassistant' >>"$SANDBOX/etc/hyps/hub.yaml"
      settings manager manager "cache_dir: $SANDBOX/var/lib/hyps/manager"
      settings voter voter
      settings gateway w1 "http_port: $HTTP"
      settings worker w1 'zone: safe' 'memory: 64M' "cache_dir: $SANDBOX/var/lib/hyps/worker"
      for name in broker hub manager voter gateway worker; do service restart $name; done
      online w1
      ;;
    join*) # FIRST TOKEN [--name NAME]
      knows "$(command hyps join --help)" "$@"
      local name=w2 words=$*
      [[ $words != *--name* ]] || name=${words##*--name }
      settings "worker-$name" "$name" 'memory: 64M' 'zone: safe' "cache_dir: $SANDBOX/var/lib/hyps/$name"
      service restart "worker-$name"
      online "$name"
      ;;
    certs* | token*) # the machine's authority is this sandbox's
      local certs=$SANDBOX/etc/hyps/certs
      [[ -e $certs ]] || command hyps certs init --folder "$certs"
      command hyps "$@" --folder "$certs"
      ;;
    'chaos kill w2 '*) # The tutorial says to try again if no job was interrupted.
      while
        command hyps "$@" || return
        ! interrupted_job
      do command hyps chaos heal; done
      ;;
    login*) knows "$(command hyps login "$2" --help)" "$@" ;; # This cluster is open.
    watch* | 'logs --follow'*) until_ctrl_c hyps "$@" ;;
    'deploy hf:microsoft/resnet-50 --memory 64M '*) command hyps deploy resnet-50.onnx --memory 4M "${@:5}" ;; # a download
    'deploy yolox-nano') command hyps models | grep yolox-nano ;; # a download
    'deploy yolox-nano '*) command hyps deploy yolo11n.onnx --name "${@:2}" ;;
    *rtsp://* | *clip.mp4*)
      [[ -e clip.mp4 ]] || ffmpeg -v error -loop 1 -i photo.jpg -t 1 clip.mp4
      command hyps "${@/#rtsp:*/clip.mp4}"
      ;;
    *) command hyps "$@" ;;
  esac
}
sudo() {
  while [[ $1 == *=* ]]; do
    local -x "$1"
    shift
  done
  "$@"
}
systemctl() { # restart|reload|stop|start hyps-SERVICE
  [[ ${*: -1} != etcd ]] || return 0
  if [[ $1 == reload ]]; then kill -HUP "${pids[${2#hyps-}]}"; else service "$1" "${2#hyps-}"; fi
}
apt() { # install FILE|PACKAGE…
  local package
  for package in "${@:2}"; do
    [[ -f $package || $package == --no-install-recommends ]] || apt-cache show "$package" >/dev/null
  done
}
scp() { cp "${@:1:$#-1}" .; } # another machine's folder is this one
pip() { # install FOLDER
  [[ $1 == install && -f $2/pyproject.toml ]]
  export PYTHONPATH=$PWD/$2 PYTHONDONTWRITEBYTECODE=1
}

# Here is one broker, whatever the port of containers is.
port() { [[ " $* " == *' -p '* ]] || echo "-p $BROKER"; }
# shellcheck disable=SC2046 # two words, or none
mosquitto_pub() {
  command mosquitto_pub $(port "$@") "$@"
  [[ -n ${subscriber:-} ]] || return 0
  wait "$subscriber"
  subscriber=
  cat "$SANDBOX/out/subscriber"
}
# shellcheck disable=SC2046
mosquitto_sub() {
  if [[ $* == *'-C 1' ]]; then # It waits in another terminal, and its output counts as the next publisher's.
    stdbuf -oL mosquitto_sub $(port "$@") "$@" -d -W 60 >"$SANDBOX/out/subscriber" &
    subscriber=$!
    until_says "$SANDBOX/out/subscriber" Subscribed
  else
    until_ctrl_c mosquitto_sub $(port "$@") "$@"
  fi
}
# shellcheck disable=SC2046
mosquitto_rr() { command mosquitto_rr $(port "$@") -W 30 "${@//JOB/$(last_job)}"; }

# What is done in a container is done here.
docker() {
  case "$1 ${4:-}" in
    'compose exec') # -f FILE exec SERVICE COMMAND…
      grep -q "^  $5:" "$3"
      if [[ $6 == sh ]]; then sh -c "${8% 1} ${pids[worker-$5]}"; else "${@:6}"; fi # The worker is its container's process 1.
      ;;
    'compose run') # -f FILE run OPTION… --volume FOLDER:/models:ro SERVICE COMMAND…
      knows "$(docker-compose run --help)" "${@:5:3}"
      set -- "${@:10}"
      "${@//\/models/$PWD}"
      ;;
    'compose kill')
      grep -q "^  $5:" "$3"
      kill -KILL "${pids[worker-$5]}"
      ;;
    'compose start')
      service start "worker-$5"
      online "$5"
      ;;
    compose*) # -f FILE VERB …
      [[ -f $3 ]]
      knows "$(docker-compose "$4" --help)" "${@:5}"
      if [[ $4 == up && -z ${pids[hub]:-} ]]; then
        hyps init
        for name in worker{1,2,3}; do hyps join 127.0.0.1 TOKEN --name "$name"; done
      fi
      ;;
    *) knows "$(command docker "$1" --help)" "${@:2}" ;;
  esac
}
k3s() { cat; }
kubectl() {
  case "$*" in
    'apply -f '*) ls "$3"/*.yaml ;;
    *' -- '*) # -n NAMESPACE exec POD -c CONTAINER -- COMMAND…
      grep -q "name: $6$" deploy/k3s/*.yaml
      "${@:8}"
      ;;
    *) grep -q "name: ${5#*/}," deploy/k3s/*.yaml ;; # -n NAMESPACE rollout status KIND/NAME
  esac
}
