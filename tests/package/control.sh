#!/usr/bin/env bash
# Runs in a booted machine: the hub's unit converts its store, runs etcd, joins again and returns to
# a single hub. The other two control nodes are started by hand.
# shellcheck source=tests/package/machine.sh
source /root/machine.sh

hyps init
hyps deploy shapes.onnx
cp -a /etc/hyps/certs /root/certs
for node in 1 2; do
  sed "/^listener/,\$d" /root/certs/mosquitto.conf >/root/broker$node.conf
  printf '%s\n' 'user root' "listener 190$node" 'require_certificate true' cafile\ /root/certs/ca.crt \
    certfile\ /root/certs/broker/broker.crt keyfile\ /root/certs/broker/broker.key >>/root/broker$node.conf
  mosquitto --daemon -c /root/broker$node.conf
  HYPS_SESSIONS_FOLDER=/root/hub$node hyps-hub --broker-port 190$node --broker-certificate /root/certs/hub/hub.crt \
    --data-folder /root/hub$node --metrics-port 0 --control-name other$node \
    --control-port 24${node}0 --control-join 127.0.0.1:8883 2>/root/hub$node.log &
done
eventually prints 'survives the loss' hyps get status
expect_right_result

hyps leave
eventually prints 'NOT REDUNDANT.* offline' hyps --broker mqtts://127.0.0.1:1901 get status
prints 'now survives the loss' hyps join 127.0.0.1:1901 --control
# Repeating the command keeps the store.
hyps join 127.0.0.1:1901 --control
[[ $(find /var/lib/hyps -maxdepth 1 -name 'hub.old-*' | wc -l) == 1 ]]
expect_right_result

hyps init --single
hyps init
expect_right_result
[[ ! -e /var/lib/hyps/hub/control ]]
