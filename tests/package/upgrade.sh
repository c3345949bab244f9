#!/usr/bin/env bash
# Upgrades a running, secured installation from /root/old.deb. run.sh runs this inside a booted machine.
# shellcheck source=tests/package/machine.sh
source "$(dirname "$0")/machine.sh"

cp /etc/hyps/mosquitto.conf /root/packaged.conf
dpkg --purge hyps
dpkg --install /root/old.deb
cd /usr/share/hyps/models
hyps init --secure
hyps deploy shapes.onnx
expect_right_result
printf '%s\n' 'connection home' 'address 127.0.0.1:1883' 'local_clientid hyps-home' 'topic hyps/status out' >>/etc/hyps/mosquitto.conf

# This job is accepted before the upgrade and finishes after it.
systemctl kill --kill-whom=main --signal=STOP hyps-worker
prints unanswered hyps infer images/heart.jpg --timeout 2
dpkg --install /root/hyps.deb </dev/null
eventually prints "\"release\": \"$(hyps --version)\"" hyps get status -o json
eventually prints 'done .* heart .*heart.jpg' hyps get jobs
expect_secure
grep 'connection home' /run/hyps-broker/mosquitto.conf

# Going back to the package's conffile must not open the broker.
cp /root/packaged.conf /etc/hyps/mosquitto.conf
systemctl restart hyps-broker
expect_secure

# The broker gets a certificate that strict clients accept, and all others stay valid.
hyps init
openssl verify -x509_strict -verify_hostname "$(hostname --short).local" -CAfile /etc/hyps/certs/{ca,broker/broker}.crt
expect_secure '*:32168'
expect_https
