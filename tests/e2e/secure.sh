# shellcheck shell=bash
# The last part of run.sh, which sources it: the cluster is secured, upgraded and rebooted.
: "${root:?}" "${work:?}" "${port:?}" "${compose_program:?}" "${password:?}" "${gateway:?}"

for cluster in south east second_machine; do $cluster down --volumes >/dev/null 2>&1; done
mkdir "$work/checkout"
cp -r "$root/deploy" "$work/checkout/"
deploy=$work/checkout/deploy
rm -rf "$deploy/certs" "$deploy/.env"
export COMPOSE_PROJECT_NAME=hyps-e2e
caller=$((EUID == 0 ? 4321 : EUID))

secure() { SUDO_UID=$caller "$deploy/secure.sh" "$@" >"$work/secure.log" 2>&1 || fail "secure.sh $*: $(tail "$work/secure.log")"; }
gets_a_result() { # NAME: runs as the user who called secure.sh, with that certificate.
  [[ $(docker run --rm --network host --user "$caller" --volume "$deploy/certs/$1:/certs:ro" \
    --env "HYPS_BROKER_CERTIFICATE=/certs/$1.crt" "$HYPS_IMAGE" hyps --broker "mqtts://127.0.0.1:$PEOPLE_PORT" \
    infer --model shapes --timeout 20 /usr/local/share/hyps/models/images/star.jpg 2>&1) == *' star '* ]]
}

say "securing the cluster"
secure
until_true 90 "a result for the operator" gets_a_result operator
grep -qF -- "-p $TLS_PASSWORD_PORT --cafile $deploy/certs/ca.crt -u app -P $password" "$work/secure.log" ||
  fail "the password has changed, or is not printed: $(tail "$work/secure.log")"
mosquitto_sub -h "$gateway" -p "$TLS_PASSWORD_PORT" --cafile "$deploy/certs/ca.crt" -u app -P "$password" \
  -t hyps/status -C 1 -W 20 >/dev/null || fail "the password does not work over TLS"
secure min-tls 1.2
speaks_tls_1_2() {
  openssl s_client -tls1_2 -connect "127.0.0.1:$PEOPLE_PORT" -cert "$deploy/certs/operator/operator.crt" \
    -key "$deploy/certs/operator/operator.key" </dev/null >/dev/null 2>&1
}
until_true 30 "a connection with TLS 1.2" speaks_tls_1_2

say "upgrading it as docs/upgrade.md shows"
# An authority from 0.2.0 has no certificate for the gateway.
secure revoke gateway
docker run --rm --user 0 --volume "$deploy:/deploy" "$HYPS_IMAGE" rm -rf /deploy/certs/gateway
(cd "$deploy" && "${compose_program[@]}" up --no-build --force-recreate --detach) >"$work/up.log" 2>&1 ||
  fail "the upgrade: $(tail -n 5 "$work/up.log")"
secure issue alice
until_true 90 "a result for a new user" gets_a_result alice
key=$(docker run --rm --network host --user "$caller" --volume "$deploy/certs/operator:/certs:ro" \
  --env HYPS_BROKER_CERTIFICATE=/certs/operator.crt "$HYPS_IMAGE" hyps --broker "mqtts://127.0.0.1:$PEOPLE_PORT" key add test)
https=(https --cacert "$deploy/certs/operator/ca.crt")
until_true 120 "a result over HTTPS" http_says star "${https[@]}" --oauth2-bearer "$key"
http_says 'status 401' "${https[@]}" || fail "the gateway does not ask for a key"
[[ -z $(docker exec "$(container mosquitto)" find /etc/hyps /root -name gateway.key 2>/dev/null) ]] ||
  fail "the broker sees the gateway's key"

if [[ -n ${engine_pid:-} ]]; then
  say "restarting the container engine, as a reboot does"
  stop_engine
  start_engine
  until_true 120 "a result after the reboot" gets_a_result alice
else
  say "SKIPPED: the reboot; this test did not start the container engine"
fi
if mosquitto_pub -p "$port" -u app -P "$password" -t test -n 2>/dev/null; then fail "the broker accepts a password without TLS"; fi
docker run --rm --user 0 --volume "$deploy:/deploy" "$HYPS_IMAGE" rm -r /deploy/certs
