#!/usr/bin/env bash
# Makes the broker of this machine's container cluster require certificates. A running cluster switches to them.
# The script is idempotent.
#
#   deploy/secure.sh                                 secures the cluster of deploy/compose.yaml
#   deploy/secure.sh issue alice [--model shapes]…   issues a certificate into deploy/certs/alice (hyps certs issue --help)
#   deploy/secure.sh revoke alice
#   deploy/secure.sh min-tls 1.2|1.3                 sets the oldest TLS version on the users' port
#   deploy/secure.sh reload|restart                  makes the broker read its access list, or also its certificates
set -euo pipefail
cd "$(dirname "$0")"

compose() {
  local program=(docker compose)
  docker compose version >/dev/null 2>&1 || program=(docker-compose)
  "${program[@]}" -f compose.yaml -f compose.secure.yaml "$@"
}
# Runs in a container without a network. The services' keys belong to the containers' user, and
# people's keys to the caller. The authority's key stays root's.
authority() { # COMMANDS…
  # shellcheck disable=SC2016 # expanded in the container
  compose run --rm --no-deps -T authority sh -euc "caller=${SUDO_UID:-$(id -u)}; $1"'
    cd /etc/hyps/certs
    chown 0 passwords
    chmod 640 passwords
    chown 10001 passwords
    for folder in */; do
      [ -e "$folder${folder%/}.crt" ] || continue
      case $(openssl x509 -noout -subject -nameopt RFC2253 -in "$folder${folder%/}.crt") in
        *CN=health,* | *OU=broker,* | *OU=hub,* | *OU=manager,* | *OU=voter,* | *OU=gateway,* | *OU=worker,*) chown -R 10001 "$folder" ;;
        *) chown -R "$caller" "$folder" ;;
      esac
    done' sh "${@:2}"
}
# `docker kill` would mark the container as stopped by hand, and it would stay down after a reboot.
reload() { compose exec -T mosquitto sh -c 'kill -HUP 1'; }

# The container does not know this machine's names.
hosts=()
for host in "$(hostname)" "$(hostname --short).local" $(hostname --all-ip-addresses); do hosts+=(--host "$host"); done

case ${1:-} in
  issue)
    if [[ ${2:-} == broker ]]; then
      authority 'hyps certs "$@" >/dev/null' "$@" "${hosts[@]}"
      compose restart mosquitto gateway
    else
      authority 'hyps certs "$@" >/dev/null' "$@"
      reload
    fi
    ;;
  revoke)
    authority 'hyps certs "$@" >/dev/null' "$@"
    compose restart mosquitto
    ;;
  min-tls)
    [[ ${2:-} == 1.[23] ]] || { echo "secure.sh: min-tls takes 1.2 or 1.3" >&2; exit 2; }
    authority "sed -i '/^listener 8883/,\$ s/^tls_version .*/tls_version tlsv$2/' /etc/hyps/certs/mosquitto.conf"
    compose restart mosquitto
    ;;
  reload) reload ;;
  restart) compose restart mosquitto gateway ;;
  '')
    if [[ ! -e certs/ca.crt ]]; then
      # shellcheck disable=SC2016 # expanded in the container
      authority 'hyps certs init --broker-settings /etc/hyps/mosquitto.conf "$@"
        hyps certs issue health --as guest >/dev/null
        for worker in 1 2 3 4; do hyps certs issue worker$worker >/dev/null; done' "${hosts[@]}"
    else
      # Release 0.2.0 had no gateway. This also corrects the ownership that it set.
      authority '[ -e /etc/hyps/certs/gateway/gateway.crt ] || hyps certs issue gateway --as gateway >/dev/null
        hyps certs upgrade >/dev/null'
    fi
    # Without compose.secure.yaml the broker does not start from here on, rather than take everybody.
    touch .env
    grep -q '^BROKER_SETTINGS=' .env || printf '%s\n' 'BROKER_SETTINGS=/etc/hyps/certs/mosquitto.conf' \
      'COMPOSE_FILE=compose.yaml:compose.secure.yaml' >>.env
    compose up --detach
    reload
    # A gateway that connected under the old access list has missed the hub's retained status, and the hub may
    # have a new certificate.
    compose restart hub gateway
    echo "secure.sh: the broker now requires certificates. Check it with 'docker compose ps' in deploy. To use hyps on this machine, run:"
    echo "  export HYPS_BROKER=mqtts://127.0.0.1:8883 HYPS_BROKER_CERTIFICATE=$PWD/certs/operator/operator.crt"
    ;;
  *)
    sed -n '2,/^[^#]/s/^# *//p' "$0" >&2
    exit 2
    ;;
esac
