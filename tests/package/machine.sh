# shellcheck shell=bash
# Helpers for the scenarios that run inside a booted machine.
set -euxo pipefail
cd /usr/share/hyps/models

prints() { # PATTERN COMMAND...
  local output
  output=$("${@:2}" 2>&1) || true
  grep -Eq "$1" <<<"$output"
}

eventually() { # COMMAND...
  local deadline=$((SECONDS + 120))
  until "$@"; do
    ((SECONDS < deadline)) || return 1
    sleep 1
  done
}

expect_right_result() {
  eventually prints 'star.jpg +star ' hyps infer images/star.jpg
}

# Compares the cluster's listening sockets with the table in docs/install.md.
listens_on() { # ADDRESS:PORT...; "*" stands for all addresses.
  diff <(printf '%s\n' "$@" | sort) <(ss -Hltne | awk -v uid="uid:$(id -u hyps) " 'index($0, uid) { print $4 }' |
    sed -E 's/^(0\.0\.0\.0|\[::\]):/*:/' | sort -u)
}

expect_secure() {
  eventually listens_on '*:1884' '*:8883' 127.0.0.1:8080 '*:9184'
  prints 'no MQTT broker' hyps --broker 127.0.0.1:1884 get workers
  [[ -z $(find /etc/hyps/mosquitto.{d,secure.conf} /etc/hyps/certs/passwords -prune -perm /007) ]]
  expect_right_result
}
