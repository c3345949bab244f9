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

password_of() { hyps access add "$1" -o json | sed -n 's/.*"password": "\(.*\)".*/\1/p'; }

expect_http() { # SCHEME CURL-OPTION...
  eventually prints '"top":\[[^}]*"star"' post_image "$@" --user "app:$(password_of app)"
  prints '^HTTP/1.1 401' post_image "$@"
}

expect_closed() {
  eventually listens_on '*:1884' '*:8883' '*:8080' '*:9184' '*:32168'
  prints 'not authori[sz]ed|bad user name' mosquitto_sub -h 127.0.0.1 -p 1884 -t '#' -W 10
  expect_right_result
}

expect_secure() { # ADDRESS:PORT... of additional listeners
  eventually listens_on '*:1884' '*:8883' 127.0.0.1:8080 '*:9184' "$@"
  prints 'no MQTT broker' hyps --broker 127.0.0.1:1884 get workers
  [[ -z $(find /etc/hyps/mosquitto.d /var/lib/hyps -prune -perm /007) ]]
  expect_right_result
}
