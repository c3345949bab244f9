#!/usr/bin/env bash
# Runs in a booted machine: the hub's unit converts its store, runs etcd, joins again and returns to
# a single hub. The other two control nodes are started by hand.
# shellcheck source=tests/package/machine.sh
source /root/machine.sh

hyps init
hyps deploy shapes.onnx
for node in 1 2; do
  printf 'listener 190%s\nallow_anonymous true\nset_tcp_nodelay true\n' $node >/root/broker$node.conf
  mosquitto --daemon -c /root/broker$node.conf
  hyps-hub --broker-port 190$node --data-folder /root/hub$node --metrics-port 0 --control-name other$node \
    --control-port 24${node}0 --control-join 127.0.0.1:1884 2>/root/hub$node.log &
done
eventually prints 'survives the loss' hyps get status
expect_right_result

hyps leave
eventually prints 'NOT REDUNDANT.* offline' hyps --broker 127.0.0.1:1901 get status
prints 'now survives the loss' hyps join 127.0.0.1:1901 --control
# Repeating the command keeps the store.
hyps join 127.0.0.1:1901 --control
[[ $(find /var/lib/hyps -maxdepth 1 -name 'hub.old-*' | wc -l) == 1 ]]
expect_right_result

hyps init --single
hyps init
expect_right_result
[[ ! -e /var/lib/hyps/hub/control ]]
