# shellcheck shell=bash
# A part of run.sh, which sources it: the open cluster gets another BROKER_BIND, and a second machine joins.
# shellcheck disable=SC2034,SC2154

say "closing the cluster, while results wait for a subscriber that is away"
persistent=(-V mqttv311 --disable-clean-session --id e2e-absent)
mosquitto_sub -p "$port" -t hyps/shapes/output -q 1 "${persistent[@]}" -E -W 20
kill "${listeners[@]}" 2>/dev/null || true
rm "$work/jobs"
publish_all
until_true 120 "the end of all jobs" is_idle
export BROKER_BIND=0.0.0.0 ACCESS_HOST=$gateway
compose up --no-build --detach >"$work/up.log" 2>&1 || fail "closing: $(tail -n 5 "$work/up.log")"
until_true 60 "four workers online" workers_online 4
password=$(authority access -o json | field password)
login=(-u app -P "$password")
listen hyps/shapes/output "$work/closed" "${persistent[@]}"
answers_from=$work/closed
until_true 120 "the results from the time when the cluster was open" answers_right

say "trying every port without credentials"
for closed in "$port" "$PEOPLE_PORT"; do
  if mosquitto_pub -h "$gateway" -p "$closed" -t test -n 2>/dev/null; then fail "port $closed needs no credentials"; fi
done
websocket_reply=$(/usr/bin/python3 - "$gateway" "$PAGE_PORT" <<'END'
import sys
import paho.mqtt.client as mqtt
client = mqtt.Client(transport="websockets")
client.on_connect = lambda _client, _data, _flags, code: sys.exit(print(mqtt.connack_string(code)))
client.connect(sys.argv[1], int(sys.argv[2]))
while client.loop() == mqtt.MQTT_ERR_SUCCESS:
    pass
END
)
[[ $websocket_reply == *'not authorised'* ]] || fail "a WebSocket without credentials gets: $websocket_reply"
until_true 60 "the gateway to ask for a key" http_says 'status 401' http
metrics_status() { curl --silent --output /dev/null --write-out '%{http_code}' "$@" "http://$gateway:$METRICS_PORT/metrics"; }
[[ $(metrics_status) == 401 ]] || fail "the metrics need no key"
[[ $(metrics_status --oauth2-bearer "$(docker exec "$(container hub)" cat /etc/hyps/metrics/key)") == 200 ]] ||
  fail "Prometheus' key does not open the metrics"
if curl --silent --insecure --max-time 5 "https://$gateway:$JOIN_PORT/"; then fail "joining is open without a token"; fi

for service in mosquitto hub manager voter gateway worker1; do
  keys=$(docker exec "$(container $service)" find /etc/hyps /var/lib/hyps -name '*.key' -printf '%h\n' | sort -u)
  [[ $keys == "/etc/hyps/certs/${service/mosquitto/broker}" ]] || fail "$service sees these keys: $keys"
done
is_healthy() { [[ $(docker ps --quiet --filter label=com.docker.compose.project=hyps-e2e --filter health=healthy | wc -l) == 9 ]]; }
until_true 60 "the health checks" is_healthy

say "running the commands that hyps access prints"
authority access --image "$root/models/images/star.jpg" >"$work/access"
printed() { eval "timeout 60 $(grep -m 1 "^  $1 " "$work/access") ${*:2}"; }
printed mosquitto_sub -E
printed mosquitto_pub
[[ $(printed mosquitto_sub -C 1) == *'"label":"star"'* ]] || fail "the printed MQTT commands get no result"
[[ $(printed curl --silent) == *'"label":"star"'* ]] || fail "the printed curl command gets no result"

say "joining with a second machine's workers"
kill "${listeners[-1]}"
token=$(authority token create --zone open -o json | field token)
JOIN_TOKEN=$token second_machine up --no-build --detach >"$work/up.log" 2>&1 ||
  fail "compose.worker.yaml: $(tail -n 5 "$work/up.log")"
until_true 60 "six workers online" workers_online 6
rm "$work/jobs"
listen hyps/shapes/output "$work/later"
answers_from=$work/later
publish_all
until_true 120 "the answers of all jobs" answers_right
say "$(cat "$work/verdict")"
