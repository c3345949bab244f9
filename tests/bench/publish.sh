#!/usr/bin/env bash
# Measures what the README and the manual publish, stores it in results/, and regenerates their figures.
#
#   tests/bench/publish.sh               all of the results below, which takes hours
#   tests/bench/publish.sh NAME...       only these, such as bench_memory or recovery
#   tests/bench/publish.sh --outdated    lists the results that were measured on other product code
#
# Run it as root on a quiet machine, after building the benchmarks that it names. HYPS_ASSETS, HYPS_YOLO11N and HYPS_DETR
# name the inputs (README.md). A run that fails keeps its earlier result, and makes the exit code 1.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=build/bench
declare -A commands=(
  [bench_cameras]='--parts rtsp --rounds 3'
  [bench_cameras-others]='--parts 1080p still --rounds 3'
  [bench_cameras-fast]='--parts fast --rounds 5'
  [bench_cameras-publishers]='--parts disk --rounds 3'
  [bench_regions]='--rounds 6'
  [bench_memory]='--rounds 3 --limits 48,128,512,1024'
  [bench_figures]='--rounds 3 --slices 4,16,50'
  [bench_tiles-100mbit]='--rounds 5 --parts speedup'
  [bench_tiles-gigabit]='--rounds 7 --rate 1gbit --parts speedup'
  [bench_tiles-paper]='--rounds 3 --wlan 40 --counts 1,3,6 --sources 1,6 --warm 10 --parts reuse,memory,devices,sources,depth'
  [bench_tiles-baseline]='--rounds 3 --wlan 40 --parts baseline'
  [bench_end_edge]='--rounds 7 --predict alexnet --measure alexnet,crnn,googlenet,unet'
  [bench_changing]='--minutes 6'
  [bench_cuts]=''
  [bench_profile]='--rounds 3 --probes 600'
  [split]='tests/bench/split.py'
  [first-pi]='tests/bench/first_pi.py'
  [wear]='tests/bench/wear.py'
  [resume]='tests/bench/resume.py'
  [bursts]='tests/bench/bursts.py'
  [power-cuts]='tests/failover/power_cuts.py'
  [folder]='tests/bench/folder.py'
  [accelerators]='tests/gateway/accelerators.sh speed secured faults'
  [int8-speed]='python3 tests/bench/fast.py speed build/networks'
  [int8-accuracy]='python3 tests/bench/fast.py accuracy build/networks'
  [split-fast]='tests/bench/split.py --only DETR.on.6.x.160.MB,.stream,.--fast'
  [accuracy-jpeg]='tests/bench/accuracy.py --only jpeg build/release/bin/hyps'
  [accuracy-fp16]='env QEMU_CPU=cortex-a76 tests/bench/accuracy.py --only fp16 --photos 40 tests/support/emulate_pi.sh build/package-arm64-13/bin/hyps'
  [camera-memory]='tests/gateway/camera_memory.py'
  [recovery]='tests/chaos/recovery.sh 20 *Workers.Killed*:CutOff.*:Services.Broker*:HubRestart.*'
  [failover]='tests/failover/run.py --rounds 5 kill_leader unplug_leader unplug_follower'
  [failover-memory]='tests/failover/memory.py --rounds 3'
)

measure() { # NAME
  local words load
  read -ra words <<<"${commands[$1]}"
  load=$(cut -d' ' -f1 /proc/loadavg)
  if [[ $1 == bench_* ]]; then
    "build/release/bin/${1%%-*}" "${words[@]}" --json "$out/$1.json" &&
      tests/bench/report.py --stamp "$out/$1.json" "$load" "${words[@]}" &&
      cp "$out/$1.json" tests/bench/results/
  else
    "${words[@]}" | tee "$out/$1.md" &&
      tests/bench/report.py --stamp "$out/$1.md" "$load" "${words[@]}" &&
      cp "$out/$1.md" tests/bench/results/
  fi
}

is_current() { # NAME
  local commit code=(common services CMakeLists.txt ':!*.md')
  # The others start no gateway and track no objects.
  [[ $1 =~ ^(bench_cameras|accelerators|camera|failover) ]] || code+=(':!services/gateway' ':!common/vision/tracking')
  # shellcheck disable=SC2016 # The backticks are Markdown.
  commit=$(grep -shoP '("commit": "|-dev, `)\K[0-9a-f+]+' tests/bench/results/"$1".{json,md})
  git diff --quiet "$commit" -- "${code[@]}" 2>/dev/null
}

mapfile -t names < <(printf '%s\n' "${!commands[@]}" | sort)
if [[ $* == --outdated ]]; then
  for name in "${names[@]}"; do is_current "$name" || echo "$name"; done
  exit
fi
(($# == 0)) || names=("$@")
for name in "${names[@]}"; do
  [[ -v commands[$name] ]] || { echo "publish.sh: there is no result '$name'; choose from: ${!commands[*]}" >&2; exit 2; }
done
[[ -f ${HYPS_YOLO11N:-} ]] || echo "publish.sh: HYPS_YOLO11N names no file, so YOLO11n is left out" >&2
mkdir -p "$out"
rm -f "$out/profile.csv" # bench_profile would resume from it.
status=0
for name in "${names[@]}"; do
  echo "== $name ($SECONDS s)"
  measure "$name" || { echo "publish.sh: $name failed" >&2; status=1; }
done
tests/bench/figures.py
exit $status
