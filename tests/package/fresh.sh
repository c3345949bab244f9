#!/usr/bin/env bash
# A new installation under systemd. run.sh runs this inside a booted machine.
# shellcheck source=tests/package/machine.sh
source "$(dirname "$0")/machine.sh"

is_joinable() { [[ $(ss -Hltn 'sport = 8885') ]]; }
is_not_joinable() { ! is_joinable; }

# A port that another program has is reported before anything changes.
systemd-run --unit other mosquitto -p 8883
eventually prints 8883 ss -Hltn
prints 'port 8883 .* is taken' hyps init
[[ ! -e /etc/hyps/certs ]]
systemctl stop other

prints 'sudo hyps join ' hyps init
eventually listens_on '*:1884' '*:8883' '*:8080' '*:9184' '*:32168'
password=$(password_of app)
as_app=(-h 127.0.0.1 -p 1884 -u app -P "$password")
# The port for joining is open only while a token is valid.
eventually is_joinable
hyps token revoke all
eventually is_not_joinable
token=$(hyps token create --zone open)
prints '^open$' hyps token fetch 127.0.0.1 "${token##* }" --name untrusted --folder /root/fetched --timeout 120
# A persistent session gets what it has missed.
mosquitto_sub "${as_app[@]}" -c -i recorder -q 1 -t missed -E
mosquitto_pub "${as_app[@]}" -q 1 -t missed -m kept
prints '^kept$' mosquitto_sub "${as_app[@]}" -c -i recorder -q 1 -t missed -C 1 -W 60
hyps deploy shapes.onnx
systemctl kill --kill-whom=main --signal=KILL hyps-worker
expect_right_result
expect_http http
prints '<title>hyps</title>' curl --silent http://localhost:32168/
# The gateway can run the command line within its sandbox.
link=$(hyps access | sed -n 's/.*#login=//p')
session=$(curl --silent --data '' -H "Hyps-Login: {\"link\": \"$link\"}" http://localhost:32168/dashboard/log-in)
prints 'is ready' curl --silent --data-binary @shapes.onnx -H "Hyps-Login: $session" \
  -H "Hyps-Upload: {\"model\": \"sent.onnx\", \"files\": {\"sent.onnx\": $(stat -L -c %s shapes.onnx)}}" http://localhost:32168/dashboard/deploy
hyps remove sent
hyps backup /root/monday
[[ -e /root/monday/CURRENT ]]

# The worker notices another user's load.
for ((i = 0; i < 2 * $(nproc); i++)); do systemd-run --unit "load-$i" sh -c 'while :; do :; done'; done
eventually prints ' [0-9]+\.[0-9]x' hyps get workers
systemctl stop 'load-*'

# Repeating init keeps everything, and restarts nothing.
hub=$(systemctl show --value --property MainPID hyps-hub)
prints "Username +home-assistant" hyps access add home-assistant
prints "$password" hyps init --anonymous
eventually mosquitto_sub -h 127.0.0.1 -p 1884 -t hyps/status -C 1 -W 10
hyps init --no-anonymous
eventually prints 'not authori[sz]ed|bad user name' mosquitto_sub -h 127.0.0.1 -p 1884 -t hyps/status -C 1 -W 10
[[ $(systemctl show --value --property MainPID hyps-hub) == "$hub" ]]

# A reload applies the user's limits, but nothing opens the broker.
printf '%s\n' 'allow_anonymous true' 'per_listener_settings true' >/etc/hyps/mosquitto.d/open.conf
sed -i 's/^max_queued_messages .*/max_queued_messages 19999/' /etc/hyps/mosquitto.conf
systemctl reload hyps-broker
grep 'max_queued_messages 19999' /run/hyps-broker/proxied.conf
expect_closed

prints 'Username +home-assistant' hyps init --secure --min-tls 1.2 --home-assistant
/var/lib/dpkg/info/hyps.postinst configure
expect_secure '*:8884' '*:32168'
expect_http https --cacert /etc/hyps/certs/ca.crt
mosquitto_sub -h 127.0.0.1 -p 8884 --cafile /etc/hyps/certs/ca.crt -u app -P "$password" -t hyps/status -C 1 -W 60
# An image waits for the hub, and its result for the subscriber.
as_operator=(-h 127.0.0.1 -p 8883 -q 1 --cafile /etc/hyps/certs/ca.crt
  --cert /etc/hyps/certs/operator/operator.crt --key /etc/hyps/certs/operator/operator.key)
mosquitto_sub "${as_operator[@]}" -c -i hyps-results -t hyps/shapes/output -E
systemctl kill --kill-whom=main --signal=KILL hyps-hub
mosquitto_pub "${as_operator[@]}" -i hyps-camera -t hyps/shapes/input -f images/star.jpg
prints '"state":"done"' mosquitto_sub "${as_operator[@]}" -c -i hyps-results -t hyps/shapes/output -C 1 -W 120
prints '^tls_version tlsv1.2$' cat /run/hyps-broker/mosquitto.conf

# The gateway sees only its own secrets, and the broker does not see the gateway's.
readable_by() { # UNIT USER
  nsenter --mount --target "$(systemctl show --value --property MainPID "$1")" setpriv --reuid="$2" --regid=hyps --clear-groups \
    find /etc/hyps /var/lib/hyps /run/hyps-broker -type f -readable ! -name '*.crt' -printf '%f\n' | sort | xargs
}
[[ $(readable_by hyps-gateway hyps-gateway) == 'broker.key gateway-guest.key gateway-operator.key gateway.key gateway.yaml' ]]
[[ $(readable_by hyps-broker hyps) != *gateway.key* ]]

# The gateway follows the machine's role. Transient units stand in for another first machine.
hyps certs issue pi2 --as worker
hyps certs issue pi2-gateway --as gateway
hyps leave
echo '127.0.0.1 localhost' >>/etc/hosts
systemd-run --unit hyps-other-broker --uid hyps --property RuntimeDirectory=hyps-broker /usr/lib/hyps/broker
systemd-run --unit hyps-other-hub --uid hyps hyps-hub --config /etc/hyps/hub.yaml
eventually hyps join localhost --safe --identity /etc/hyps/certs/pi2 --gateway-identity /etc/hyps/certs/pi2-gateway
eventually prints '^online' mosquitto_sub -p 8883 -i hyps-test -t hyps/gateway/pi2-gateway/status -C 1 -W 2 \
  --cafile /etc/hyps/certs/ca.crt --cert /etc/hyps/certs/operator/operator.crt --key /etc/hyps/certs/operator/operator.key
listens_on '*:1884' '*:8883' '*:8884' 127.0.0.1:8080 '*:9184'
hyps join localhost --identity /etc/hyps/certs/pi2
if systemctl is-active hyps-gateway; then exit 1; fi
systemctl stop hyps-other-hub hyps-other-broker
hyps init
expect_secure '*:8884' '*:32168'
hyps leave
