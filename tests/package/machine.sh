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

# Compares the cluster's listening sockets with the table in docs/install.md. The listener behind the WebSocket proxy has any port.
listens_on() { # ADDRESS:PORT...; "*" stands for all addresses.
  local inner
  inner=$(sed 's/^/127.0.0.1:/' /run/hyps-broker/inner-ports 2>/dev/null) || true
  diff <(printf '%s\n' "$@" | sort) <(ss -Hltne | awk -v uid="uid:($(id -u hyps)|$(id -u hyps-gateway)) " '$0 ~ uid { print $4 }' |
    sed -E 's/^(0\.0\.0\.0|\[::\]):/*:/' | grep -vxF "$inner" | sort -u)
}

post_image() { # SCHEME CURL-OPTION...
  curl --silent --include --max-time 20 --data-binary @images/star.jpg "${@:2}" "$1://localhost:32168/v1/models/shapes/infer"
}

expect_https() {
  local key https=(https --cacert /etc/hyps/certs/ca.crt)
  key=$(hyps key add test)
  eventually prints '"top":\[[^}]*"star"' post_image "${https[@]}" --oauth2-bearer "$key"
  prints '^HTTP/1.1 401' post_image "${https[@]}"
}

expect_secure() { # ADDRESS:PORT... of additional listeners
  eventually listens_on '*:1884' '*:8883' 127.0.0.1:8080 '*:9184' "$@"
  prints 'no MQTT broker' hyps --broker 127.0.0.1:1884 get workers
  [[ -z $(find /etc/hyps/mosquitto.{d,secure.conf} /etc/hyps/certs/passwords -prune -perm /007) ]]
  expect_right_result
}
