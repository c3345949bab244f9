#!/usr/bin/env bash
# A new installation under systemd. run.sh runs this inside a booted machine.
# shellcheck source=tests/package/machine.sh
source "$(dirname "$0")/machine.sh"

hyps init
eventually listens_on '*:1884' '*:8080' '*:9184'
hyps deploy shapes.onnx
systemctl kill --signal=KILL hyps-worker
expect_right_result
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

hyps init --secure
expect_secure
[[ $(dpkg --verify hyps) != */etc/hyps/* ]]
hyps certs issue guest
HYPS_BROKER_CERTIFICATE=/etc/hyps/certs/guest/guest.crt eventually prints online hyps get workers
hyps leave
