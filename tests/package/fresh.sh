#!/usr/bin/env bash
# A new installation under systemd. run.sh runs this inside a booted machine.
# shellcheck source=tests/package/machine.sh
source "$(dirname "$0")/machine.sh"

dashboard_login() { # PASSWORD of four letters; prints the return code of an MQTT connect over WebSockets.
  exec 3<>/dev/tcp/127.0.0.1/8080
  printf '%s\r\n' 'GET /mqtt HTTP/1.1' 'Host: localhost' 'Upgrade: websocket' 'Connection: Upgrade' 'Sec-WebSocket-Version: 13' \
    'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==' 'Sec-WebSocket-Protocol: mqtt' '' >&3
  while read -r -t 10 line <&3 && [[ $line != $'\r' ]]; do :; done
  printf '\x82\xa1\0\0\0\0\x10\x1f\0\x04MQTT\x04\xc2\0\x3c\0\x06hyps-t\0\x05guest\0\x04%s' "$1" >&3
  timeout 10 od -An -tx1 -j5 -N1 <&3 | tr -d ' '
}

hyps init
eventually listens_on '*:1884' '*:8080' '*:9184' '*:32168'
prints '^HTTP/1.1 403' curl --silent --include -H 'Upgrade: websocket' -H 'Origin: https://other.example' http://localhost:8080/
eventually prints '^00$' dashboard_login none
# A persistent session gets what it has missed.
mosquitto_sub -h 127.0.0.1 -p 1884 -c -i recorder -q 1 -t missed -E
mosquitto_pub -h 127.0.0.1 -p 1884 -q 1 -t missed -m kept
prints '^kept$' mosquitto_sub -h 127.0.0.1 -p 1884 -c -i recorder -q 1 -t missed -C 1 -W 60
hyps deploy shapes.onnx
systemctl kill --kill-whom=main --signal=KILL hyps-worker
expect_right_result
eventually prints '"top":\[[^}]*"star"' post_image http
prints '<title>hyps</title>' curl --silent http://localhost:32168/
# The gateway can run the command line within its sandbox.
prints 'is ready' curl --silent --data-binary @shapes.onnx -H 'Hyps-Login: {}' \
  -H "Hyps-Upload: {\"model\": \"sent.onnx\", \"files\": {\"sent.onnx\": $(stat -L -c %s shapes.onnx)}}" http://localhost:32168/dashboard/deploy
hyps remove sent
hyps backup monday

# The worker notices another user's load.
for ((i = 0; i < 2 * $(nproc); i++)); do systemd-run --unit "load-$i" sh -c 'while :; do :; done'; done
eventually prints ' [0-9]+\.[0-9]x' hyps get workers
systemctl stop 'load-*'

# A reload applies the user's own settings.
echo 'allow_anonymous false' >/etc/hyps/mosquitto.d/closed.conf
systemctl reload hyps-broker
eventually prints 'password' hyps get workers
echo 'allow_anonymous true' >/etc/hyps/mosquitto.d/closed.conf

hyps init --secure --min-tls 1.2
# An upgrade adds the topic that an earlier release's access list lacks.
cp /etc/hyps/certs/acl /root/acl
sed -i '/camera.+.events/d' /etc/hyps/certs/acl
/var/lib/dpkg/info/hyps.postinst configure
cmp /etc/hyps/certs/acl /root/acl
expect_secure '*:32168'
expect_https
# An image waits for the hub, and its result for the subscriber.
as_operator=(-h 127.0.0.1 -p 8883 -q 1 --cafile /etc/hyps/certs/ca.crt
  --cert /etc/hyps/certs/operator/operator.crt --key /etc/hyps/certs/operator/operator.key)
mosquitto_sub "${as_operator[@]}" -c -i hyps-results -t hyps/shapes/output -E
systemctl kill --kill-whom=main --signal=KILL hyps-hub
mosquitto_pub "${as_operator[@]}" -i hyps-camera -t hyps/shapes/input -f images/star.jpg
prints '"state":"done"' mosquitto_sub "${as_operator[@]}" -c -i hyps-results -t hyps/shapes/output -C 1 -W 120
prints '^tls_version tlsv1.2$' cat /etc/hyps/mosquitto.secure.conf
[[ $(dpkg --verify hyps) != */etc/hyps/* ]]
hyps certs issue guest
HYPS_BROKER_CERTIFICATE=/etc/hyps/certs/guest/guest.crt eventually prints online hyps get workers

# A password of the broker for the dashboard, as release 0.4.0 documented it.
mosquitto_passwd -b /etc/hyps/certs/passwords guest look
systemctl reload hyps-broker
eventually prints '^00$' dashboard_login look
if prints '^00$' dashboard_login fake; then exit 1; fi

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
listens_on '*:1884' '*:8883' 127.0.0.1:8080 '*:9184'
hyps join localhost --identity /etc/hyps/certs/pi2
if systemctl is-active hyps-gateway; then exit 1; fi
systemctl stop hyps-other-hub hyps-other-broker
hyps init
expect_secure '*:32168'
hyps leave
