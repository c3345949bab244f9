#!/usr/bin/env bash
# Runs on the first machine. It creates the authority and the certificates that are missing, and
# prints a line for each change.
#
#   WORKERS, GATEWAYS   the names that need a certificate
#   ACCELERATORS, HOME_ASSISTANT   further names, whose certificates stay revoked once they are
#   OPEN                the gateways of open machines, which must not have one
#   HOSTS               the names and addresses of the control nodes
set -euo pipefail
cd /
certs=/etc/hyps/certs
names=()
for host in $HOSTS; do names+=(--host "$host"); done
is_package() { [[ -x /usr/bin/hyps && ! -e /usr/local/bin/hyps ]]; }
# The script itself is on standard input.
certs() { hyps certs "$@" </dev/null; }
# A machine must not receive the key of a person who has the same name.
provide() { # NAME ROLE [THE ROLE TO ASSUME IF IT IS REVOKED]
  [[ -e $certs/$1 ]] || certs issue "$1" --as "$2"
  python3 -c 'import json, sys
path, name, role, revoked = sys.argv[1:]
if json.load(open(path))["identities"].get(name, {}).get("kind", revoked) != role:
    sys.exit(f"The certificate {name} is revoked or is not for a {role}. Rename that machine.")
' $certs/identities.json "$1" "$2" "${3:-}"
}

if [[ ! -e $certs/ca.crt ]]; then
  if is_package; then
    certs init "${names[@]}"
  else
    mkdir -p $certs
    certs init --broker-settings /etc/hyps/mosquitto.conf "${names[@]}"
    # Browsers reach the dashboard through the gateway's HTTPS, so that passwords stay encrypted.
    sed -i 's/^listener 8080 .*/listener 8080 127.0.0.1/' $certs/mosquitto.conf
  fi
fi
certs upgrade | sed -n '/is upgraded/p'
for host in $HOSTS; do
  grep -qF "\"$host\"" $certs/identities.json || certs issue broker "${names[@]}"
done
for name in $WORKERS; do provide "$name" worker; done
for name in $GATEWAYS; do provide "$name" gateway; done
for name in $ACCELERATORS; do provide "$name" worker worker; done
for name in $HOME_ASSISTANT; do provide "$name" home-assistant home-assistant; done
for name in $OPEN; do
  [[ -e $certs/$name ]] || continue
  ! grep -qF "\"$name\"" $certs/identities.json || certs revoke "$name"
  rm -r "${certs:?}/$name"
done

if [[ ! -e $certs/guest ]]; then
  (umask 077 && head -c 12 /dev/urandom | basenc --base64url >$certs/guest-password)
  set -- mosquitto_passwd -b $certs/passwords guest "$(<$certs/guest-password)"
  # shellcheck disable=SC1091
  is_package || set -- docker run --rm --network none --user 0 --volume $certs:$certs "$(. /opt/hyps/.env && echo "$IMAGE")" "$@"
  "$@" </dev/null
  certs issue guest --as guest
fi
