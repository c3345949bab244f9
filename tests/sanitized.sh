#!/usr/bin/env bash
# Runs the tests of the gateway and the control nodes with programs that were built with sanitizers.
# These tests kill and restart processes, so they can pass although one has crashed. The sanitizers
# therefore write their reports to files, and any report is a failure.
#
#   tests/sanitized.sh build/asan/bin
set -euo pipefail
HYPS_BIN=$(cd "$1" && pwd)
cd "$(dirname "$0")"
reports=$(mktemp -d /var/tmp/hyps-reports.XXXXXX)
trap 'rm -rf "$reports"' EXIT
chmod 1777 "$reports"
# The tests preload a library that injects faults.
export HYPS_BIN ASAN_OPTIONS=log_path=$reports/report:verify_asan_link_order=0 \
  UBSAN_OPTIONS=log_path=$reports/report:print_stacktrace=1 \
  LSAN_OPTIONS=suppressions=$PWD/lsan.supp:print_suppressions=0

status=0
(cd gateway && /usr/bin/python3 -B -m unittest {http,camera,events,sensor,status,zmq}_test) &
gateway=$!
failover/run.py wipe_leader unplug_leader delay_commit cut_all_power kill_leader_during_deployment \
  pause_leaders_broker fill_leaders_disk || status=$?
[[ $status != 77 ]] || status=0 # It has said why it was skipped.
wait $gateway || status=$?
if [[ -n $(ls "$reports") ]]; then
  head -n 60 "$reports"/*
  exit 1
fi
exit $status
