#!/usr/bin/env bash
# Puts every port of this machine's container cluster behind TLS. A running cluster switches over.
# The script is idempotent.
#
#   deploy/secure.sh                                 secures the cluster of deploy/compose.yaml
#   deploy/secure.sh issue alice [--model shapes]…   issues a certificate into deploy/certs/alice (hyps certs issue --help)
#   deploy/secure.sh revoke alice
#   deploy/secure.sh min-tls 1.2|1.3                 sets the oldest TLS version on the port for certificates
#   deploy/secure.sh reload|restart                  makes the broker read its settings and certificates again
set -euo pipefail
cd "$(dirname "$0")"

compose() {
  local program=(docker compose)
  docker compose version >/dev/null 2>&1 || program=(docker-compose)
  local files=(-f compose.yaml -f compose.secure.yaml)
  # The user may have added further files there.
  if grep -qs '^COMPOSE_FILE=.*compose.secure.yaml' .env; then files=(); fi
  "${program[@]}" "${files[@]}" "$@"
}
# Runs a script in the first container. $caller is the user who gets people's keys; the authority's key stays root's.
setup() { # SCRIPT ARGUMENT…
  compose run --rm --no-deps -T -e "caller=${SUDO_UID:-$(id -u)}" --workdir /etc/hyps/certs setup sh -euc "$1" sh "${@:2}"
}
restart() { compose restart mosquitto gateway; }

case ${1:-} in
  issue | revoke | min-tls | reload | restart)
    [[ -e certs/ca.crt ]] || { echo "secure.sh: this cluster is not secure; run deploy/secure.sh first" >&2 && exit 1; }
    ;;
esac

# shellcheck disable=SC2016 # The scripts are expanded in the container.
case ${1:-} in
  issue)
    setup 'issued=$(hyps certs "$@"); echo "$issued"; hyps-setup >/dev/null
      [ ! -d "${issued%%,*}" ] || chown -R "$caller" "${issued%%,*}"' "$@"
    [[ ${2:-} != broker ]] || restart
    ;;
  revoke) setup 'hyps certs "$@"' "$@" ;;
  min-tls)
    [[ ${2:-} == 1.[23] ]] || { echo "secure.sh: min-tls takes 1.2 or 1.3" >&2 && exit 2; }
    setup 'hyps-setup --min-tls "$1" >/dev/null' "$2"
    compose restart mosquitto
    ;;
  reload | restart)
    setup 'hyps-setup >/dev/null'
    restart
    ;;
  '')
    was_secure=$([[ -e certs/ca.crt ]] && echo yes || echo no)
    setup 'hyps-setup >/dev/null; chown -R "$caller" operator'
    # From here on, the cluster does not start without compose.secure.yaml.
    touch .env
    grep -q '^BROKER_SETTINGS=/etc/hyps/certs/' .env || printf '\n%s\n%s\n' 'BROKER_SETTINGS=/etc/hyps/certs/mosquitto.conf' \
      'COMPOSE_FILE=compose.yaml:compose.secure.yaml' >>.env
    compose up --detach
    echo "secure.sh: every port now uses TLS. To use hyps on this machine, run:"
    echo "  export HYPS_BROKER=mqtts://127.0.0.1:8883 HYPS_BROKER_CERTIFICATE=$PWD/certs/operator/operator.crt"
    compose exec -T authority hyps access --cafile "$PWD/certs/ca.crt"
    [[ $was_secure == yes ]] || compose exec -T authority hyps access exposed
    ;;
  *)
    sed -n '2,/^[^#]/s/^# *//p' "$0" >&2
    exit 2
    ;;
esac
