#!/usr/bin/env bash
# Runs on the first machine. It creates the authority and the certificates that are missing, and
# prints a line for each change.
#
#   IMAGE          the image that has the programs, or nothing for the package
#   CHOICES        further options of `hyps certs init`
#   HOSTS          the names and addresses of the control nodes
#   SAFE, OPEN     the machines in each zone
#   ACCELERATORS   those that an earlier release gave a certificate, which they no longer need
set -euo pipefail
cd /
certs=/etc/hyps/certs
read -ra options <<<"$CHOICES"
for host in $HOSTS; do options+=(--host "$host"); done
hyps=(hyps)
if [[ $IMAGE ]]; then
  mkdir -p $certs
  hyps=(docker run --rm --network host --log-driver none --user 0:0 --volume "$certs:$certs" "$IMAGE" hyps)
  options+=(--broker-settings /etc/hyps/mosquitto.conf)
elif [[ -e $certs ]]; then
  chgrp --recursive hyps $certs # A restored folder may have another machine's group ID.
fi

# The script itself is on standard input.
certs() { "${hyps[@]}" certs "$@" </dev/null; }
role_of() { # NAME; prints nothing without a valid certificate
  python3 -c 'import json, sys
print(json.load(open(sys.argv[1]))["identities"].get(sys.argv[2], {}).get("kind", ""))
' $certs/identities.json "$1"
}
# A machine must not receive the key of a person who has the same name.
provide() { # NAME ROLE
  [[ -e $certs/$1 ]] || certs issue "$1" --as "$2"
  [[ $(role_of "$1") != "$2" ]] || return 0
  echo "The certificate $1 is revoked or does not have the role $2. Rename that machine. To admit it" \
    "again after a revocation, delete $certs/$1 on the first machine." >&2
  exit 1
}
withdraw() { # NAME ROLE
  [[ $(role_of "$1") == "$2" ]] || return 0
  rm -rf "${certs:?}/$1"
  certs revoke "$1"
}

policy=$(cat $certs/hyps-access/policy 2>/dev/null || true)
certs init "${options[@]}"
[[ $(<$certs/hyps-access/policy) == "$policy" ]] || echo 'The access policy has changed.'
for name in $ACCELERATORS; do withdraw "$name" worker; done
for name in $SAFE; do
  withdraw "$name" open-worker
  provide "$name" worker
  provide "$name-gateway" gateway
done
for name in $OPEN; do
  withdraw "$name-gateway" gateway
  withdraw "$name" worker
  provide "$name" open-worker
done
