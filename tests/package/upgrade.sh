#!/usr/bin/env bash
# Upgrades a running open installation, and then a secured one, from /root/old.deb. run.sh runs this inside a booted machine.
# shellcheck source=tests/package/machine.sh
source "$(dirname "$0")/machine.sh"

install_old() {
  cd /
  dpkg --purge hyps
  rm -rf /etc/hyps /var/lib/hyps # Purging keeps the user's own files.
  dpkg --install /root/old.deb
  cd /usr/share/hyps/models
}

# An open cluster is closed, and keeps its name, its models, its cameras and a waiting result.
install_old
hyps init --name hub
hyps deploy shapes.onnx
hyps camera add door rtsp://admin:secret@127.0.0.1:1/live --on hub --no-wait
sed -i 's/^max_queued_messages .*/max_queued_messages 19999/' /etc/hyps/mosquitto.conf
mosquitto_sub -h 127.0.0.1 -p 1884 -c -i recorder -q 1 -t hyps/shapes/output -E
mosquitto_pub -h 127.0.0.1 -p 1884 -q 1 -t hyps/shapes/input -f images/heart.jpg
eventually prints 'done .* heart' hyps get jobs
dpkg --install /root/hyps.deb </dev/null >/root/upgraded
cat /root/upgraded
grep 'password of the camera door' /root/upgraded
grep 'sudo hyps join ' /root/upgraded
expect_closed
prints '"heart"' mosquitto_sub -h 127.0.0.1 -p 1884 -u app -P "$(password_of app)" -c -i recorder -q 1 -t hyps/shapes/output -C 1 -W 60
grep '^id: "hub"' /etc/hyps/gateway.yaml
grep 'max_queued_messages 19999' /run/hyps-broker/mosquitto.conf

# So is one with hand-edited passwords.
install_old
mosquitto_passwd -c -b /etc/hyps/passwords hyps secret
chmod 640 /etc/hyps/passwords
printf '%s\n' 'allow_anonymous false' 'password_file /etc/hyps/passwords' >/etc/hyps/mosquitto.d/passwords.conf
HYPS_BROKER_USERNAME=hyps HYPS_BROKER_PASSWORD=secret hyps init
dpkg --install /root/hyps.deb </dev/null
hyps deploy shapes.onnx
expect_closed
prints 'not authori[sz]ed|bad user name' mosquitto_sub -h 127.0.0.1 -p 1884 -u hyps -P secret -t '#' -W 10

# A secured cluster stays as it is, also without the authority's key.
install_old
hyps init --secure
hyps deploy shapes.onnx
expect_right_result
printf '%s\n' 'connection home' 'address 127.0.0.1:1883' 'local_clientid hyps-home' 'topic hyps/status out' >>/etc/hyps/mosquitto.conf

mv /etc/hyps/certs/ca.key /root

# This job is accepted before the upgrade and finishes after it.
systemctl kill --kill-whom=main --signal=STOP hyps-worker
prints unanswered hyps infer images/heart.jpg --timeout 2
dpkg --install /root/hyps.deb </dev/null
eventually prints "\"release\": \"$(hyps --version)\"" hyps get status -o json
eventually prints 'done .* heart .*heart.jpg' hyps get jobs
expect_secure '*:32168'
grep 'connection home' /run/hyps-broker/mosquitto.conf

# Going back to the package's settings must not open the broker.
cp /usr/share/hyps/mosquitto.conf /etc/hyps/mosquitto.conf
systemctl restart hyps-broker
expect_secure '*:32168'

# With the key, init adds the port for passwords, and all certificates stay valid.
mv /root/ca.key /etc/hyps/certs
hyps init
openssl verify -x509_strict -verify_hostname "$(hostname --short).local" -CAfile /etc/hyps/certs/{ca,broker/broker}.crt
expect_secure '*:8884' '*:32168'
expect_http https --cacert /etc/hyps/certs/ca.crt
