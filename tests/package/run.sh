#!/usr/bin/env bash
# Installs the package in two clean machines of its release and architecture, makes a cluster of them as the
# README tells people to, and asks it what the shipped pictures show. README.md has the settings.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
architecture=${1:-$(dpkg --print-architecture)}
release=${2:-12}

export QEMU_CPU=cortex-a72 # A Raspberry Pi 4.

say() { echo "package: $* ($SECONDS s)"; }
fail() {
  echo "package: FAILED: $*" >&2
  tail -n 20 "${work:-/nowhere}"/*.log >&2 2>/dev/null || true
  exit 1
}
skip() {
  [[ ${PACKAGE_REQUIRED:-0} == 0 ]] || fail "required, but would be skipped: $*"
  say "SKIPPED: $*"
  exit 0
}

made() { find "$root/build" -maxdepth 1 -name "hyps_*+deb${release}_$architecture.deb" | sort -V | tail -n 1; }

install_package() { # FOLDER MORE_PACKAGES…
  cp -L /etc/resolv.conf "$1/etc/resolv.conf"
  cp "$package" "$1/root/hyps.deb"
  # What packages start when they are installed is not to run in these machines.
  printf '#!/bin/sh\nexit 101\n' >"$1/usr/sbin/policy-rc.d"
  chmod +x "$1/usr/sbin/policy-rc.d"
  chroot "$1" sh -c 'apt-get update --quiet=2 && apt-get install --yes --quiet=2 --no-install-recommends /root/hyps.deb "$@"' \
    sh "${@:2}" >"$1-install.log" 2>&1 || fail "the package cannot be installed"
}

# Debian 13's systemd cannot start services under Debian 12's qemu-user. The machine that boots is
# therefore native, and only hyps and its libraries are emulated.
make_bootable_machine() {
  local machine=$work/bootable
  mmdebstrap --quiet --variant=minbase "$suite" "$machine" >"$machine-install.log" 2>&1 || fail "no clean machine can be made"
  if [[ $architecture != "$(dpkg --print-architecture)" ]]; then
    chroot "$machine" dpkg --add-architecture "$architecture"
    mkdir -p "$machine/etc/systemd/system/hyps-.service.d"
    # The emulator generates code.
    printf '%s\n' '[Service]' 'MemoryDenyWriteExecute=no' >"$machine/etc/systemd/system/hyps-.service.d/qemu.conf"
  fi
  install_package "$machine" systemd-sysv openssl curl mosquitto-clients
}

# As on a Raspberry Pi: systemd starts the services, and locks them up as their units say.
boot() { # SCENARIO
  say "booting a machine for $1.sh"
  local machine=$work/$1
  cp -a "$work/bootable" "$machine"
  cp "$root"/tests/package/{machine,"$1"}.sh "$machine/root/"
  printf '%s\n' 'exec >/root/said 2>&1' "/root/$1.sh && touch /root/passed" \
    "journalctl --unit 'hyps-*' --no-pager --output cat --lines 40" 'systemctl poweroff' >"$machine/root/ask"
  printf '%s\n' '[Service]' 'ExecStart=/bin/sh /root/ask' 'Environment=HOME=/root' >"$machine/etc/systemd/system/ask.service"
  echo "DefaultEnvironment=QEMU_CPU=$QEMU_CPU" >>"$machine/etc/systemd/system.conf"
  mkdir -p "$machine/etc/systemd/system/multi-user.target.wants"
  ln -s ../ask.service "$machine/etc/systemd/system/multi-user.target.wants/"
  timeout --kill-after=20 600 systemd-nspawn --machine="hyps-$$" --register=no --keep-unit --private-network --directory="$machine" --boot >"$work/boot.log" 2>&1 || true
  if [[ ! -e $machine/root/passed ]]; then
    tail -n 100 "$machine/root/said" || true
    fail "$1.sh did not pass under systemd"
  fi
}

# Mounts, processes and the network (a loopback of its own) end with this script.
if [[ -z ${PACKAGE_INSIDE:-} ]]; then
  [[ $(id -u) == 0 ]] || skip "making machines needs root"
  command -v mmdebstrap >/dev/null || skip "mmdebstrap is not installed: deploy/install.sh test"
  if [[ $architecture != "$(dpkg --print-architecture)" ]]; then
    # Without a running init system, nothing has registered the emulator.
    arch-test "$architecture" >/dev/null 2>&1 || update-binfmts --enable qemu-aarch64 || true
    arch-test "$architecture" >/dev/null 2>&1 ||
      skip "this machine does not run programs of $architecture: sudo apt install qemu-user-static binfmt-support arch-test"
  fi
  package=${PACKAGE:-}
  if [[ -z $package ]]; then
    IMAGE=no "$root/deploy/package.sh" "$architecture" "$release"
    package=$(made)
  fi
  work=$(mktemp -d /var/tmp/hyps-package.XXXXXX)
  trap 'wait; rm -rf --one-file-system "$work"' EXIT
  suite=$([[ $release == 12 ]] && echo bookworm || echo trixie)
  say "installing ${package##*/} in a clean machine: Debian $release, $architecture"
  (
    if [[ -n ${PACKAGE_MACHINE:-} ]]; then
      cp -a "$PACKAGE_MACHINE" "$work/first"
    else
      mmdebstrap --quiet --variant=apt --architectures="$architecture" "$suite" "$work/first" \
        >"$work/install.log" 2>&1 || fail "no clean machine can be made"
    fi
    install_package "$work/first"
    cp -a "$work/first" "$work/second"
  ) &
  installer=$!
  if command -v systemd-nspawn >/dev/null; then
    make_bootable_machine
    boot fresh
    if [[ ${PACKAGE_CONTROL:-0} != 0 ]]; then
      chroot "$work/bootable" apt-get install --yes --quiet=2 --no-install-recommends etcd-server >"$work/etcd.log" 2>&1 ||
        fail "etcd cannot be installed"
      boot control
    else
      say "SKIPPED: three control nodes under systemd; only with --all"
    fi
    if [[ -n ${PACKAGE_OLD:-} ]]; then
      cp "$PACKAGE_OLD" "$work/bootable/root/old.deb"
      # The booted machine has no network, and earlier releases need other libraries.
      chroot "$work/bootable" apt-get satisfy --yes --quiet=2 --no-install-recommends --host-architecture "$architecture" \
        "$(dpkg-deb --field "$PACKAGE_OLD" Depends)" >"$work/old.log" 2>&1 || fail "the old package's dependencies cannot be installed"
      boot upgrade
    fi
  else
    say "SKIPPED: the services under systemd; systemd-nspawn is missing: deploy/install.sh test"
  fi
  wait $installer
  env SECONDS=$SECONDS PACKAGE_INSIDE="$work" unshare --net --mount --pid --fork --kill-child "$0" "$architecture" "$release"
  exit
fi

work=$PACKAGE_INSIDE
ip link set lo up
for machine in first second; do
  mount -t proc proc "$work/$machine/proc"
  mount --rbind /dev "$work/$machine/dev"
  mount -t sysfs -o ro sysfs "$work/$machine/sys" # XNNPACK reads the processors there.
done
clean=(env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root "QEMU_CPU=$QEMU_CPU")
on() { # MACHINE COMMAND…
  local machine=$1
  shift
  chroot "$work/$machine" "${clean[@]}" "$@"
}
# Runs a command in the background; $! is its process. The log is emptied first, because the background shell
# could do so only after until_says has found the previous command's output in it.
start() { # MACHINE LOG COMMAND…
  : >"$work/$2"
  chroot "$work/$1" "${clean[@]}" "${@:3}" >>"$work/$2" 2>&1 &
}
until_says() { # SECONDS FILE TEXT
  local end=$((SECONDS + $1))
  until grep -q "$3" "$2"; do
    ((SECONDS < end)) || fail "waited $1 s for '$3' in ${2##*/}"
    sleep 0.3
  done
}
expect() { # EXIT-CODE TEXT COMMAND…
  local code=0 text=$2 wanted=$1
  shift 2
  "$@" >"$work/expect.log" 2>&1 || code=$?
  [[ $code == "$wanted" ]] || fail "exit code $code, not $wanted: $*"
  grep -q "$text" "$work/expect.log" || fail "does not say '$text': $*"
}

say "nothing runs before it is asked for, and nobody but root may ask"
expect 7 "sudo" on first setpriv --reuid=nobody --regid=nogroup --clear-groups hyps init
expect 5 "sudo hyps init" on first hyps get workers
expect 0 "Recommends: .*mosquitto-clients" on first dpkg --status hyps
expect 4 "hyps token create" on second hyps join 127.0.0.1
[[ ! -e $work/second/etc/hyps/worker.yaml ]] || fail "join wrote settings without a token"

say "a manual page, and a shell that completes"
on first test -s /usr/share/man/man1/hyps.1 || fail "there is no manual page"
expect 0 "_hyps hyps" on first bash -c 'source /usr/share/bash-completion/completions/hyps && complete -p hyps'

say "the first machine, where Debian's own broker has 127.0.0.1:1883"
on first mosquitto -d
expect 5 "sudo hyps init" on first hyps get workers
start first first.log hyps init --name first
first=$!
until_says 120 "$work/first.log" "no systemd"
token=$(awk '/sudo hyps join/ { print $NF }' "$work/first.log")

[[ $(curl --silent http://127.0.0.1:8080/) == *'<title>hyps</title>'* ]] || fail "no page is served"

say "the second joins it by name"
lease() { # ADDRESS: the first machine's only LAN address, inside this network namespace.
  ip address flush dev lo scope global
  ip address add "$1/32" dev lo
  printf '127.0.0.1 localhost\n%s first.local\n' "$1" >"$work/second/etc/hosts"
}
lease 192.0.2.1
expect 4 "another machine is called" on second hyps join 127.0.0.1 "$token" --name first
start second second.log hyps join first.local "$token" --name second
second=$!
until_says 120 "$work/second.log" "second is in the cluster"
[[ $(on second stat --format=%U:%G:%a /etc/hyps/worker.yaml) == root:hyps:640 ]] ||
  fail "anybody can read the worker's settings"
# shellcheck disable=SC2016 # expanded in the machine
owners=$(on first sh -c 'for process in /proc/[0-9]*; do
  if tr "\0" " " <$process/cmdline | grep -qE "bin/[h]yps-|sbin/[m]osquitto -c"; then stat --format=%U $process; fi
done' 2>/dev/null | sort -u)
[[ $owners == hyps ]] || fail "services run as $owners, not as hyps"

say "the shipped pictures, asked on the second"
models=/usr/share/hyps/models
on second hyps deploy $models/shapes.onnx >"$work/deploy.log" 2>&1 || fail "hyps deploy"
while IFS=$'\t' read -r file label _; do
  [[ $file == '#'* ]] && continue
  expect 0 "$file *$label " on second hyps infer "$models/images/$file"
done <"$root/models/images/expected.tsv"
say "$(tail -n 1 "$work/expect.log")"

say "the printed commands work when they are pasted"
paste() { sed -n "s/^  \($1 .*\)/\1/p" "$work/access.log"; }
on first hyps access --image $models/images/star.jpg >"$work/access.log" 2>&1 || fail "hyps access"
bash -c "$(paste mosquitto_sub) -E" || fail "the printed mosquitto_sub"
bash -c "$(paste mosquitto_pub | sed "s# /usr/# $work/first/usr/#")" || fail "the printed mosquitto_pub"
expect 0 '"label":"star"' bash -c "$(paste mosquitto_sub) -C 1 -W 120"
expect 0 '"label":"star"' bash -c "$(paste curl | sed "s#@/usr/#@$work/first/usr/#")"

say "a further machine without credentials tries every port"
mount -t tmpfs none /run
ip netns add stranger
ip link add cluster up type veth peer eth0 netns stranger
ip -n stranger link set eth0 up
mapfile -t ports < <(ss -Hltn | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -nu)
try_ports() { # OWN-ADDRESS/PREFIX STRANGERS-ADDRESS/PREFIX REACHABLE-PORT…
  local refused
  ip address add "$1" dev cluster nodad 2>/dev/null
  ip -n stranger address add "$2" dev eth0 nodad 2>/dev/null
  refused=$(printf '"%s": [], ' "${@:3}")
  nsenter --net=/run/netns/stranger "$root/tests/cluster/stranger.py" "${1%/*}" "${ports[@]}" >"$work/stranger.log" 2>&1
  [[ $(<"$work/stranger.log") == "{${refused%, }}" ]] || fail "$1 has other ports, or gives something away"
}
try_ports 198.51.100.1/24 198.51.100.2/24 1884 8080 8883 8885 9184 32168
try_ports fd00::1/64 fd00::2/64 1884 8080 8883
ip link delete cluster

if [[ $architecture == arm64 && $(dpkg --print-architecture) != arm64 ]]; then
  say "one image in fp16 on an emulated Cortex-A76"
  on_pi_5() { on second env QEMU_CPU=cortex-a76 hyps run $models/shapes.onnx --input $models/images/star.jpg -o json "$@"; }
  on_pi_5 >"$work/fp32.log" 2>/dev/null || fail "hyps run on a Cortex-A76"
  on_pi_5 --precision fp16 >"$work/fp16.log" 2>/dev/null || fail "hyps run in fp16"
  grep -q '"top":\[{"id":[0-9]*,"label":"star"' "$work/fp16.log" || fail "the result in fp16 is wrong"
  ! cmp -s "$work/fp32.log" "$work/fp16.log" || fail "fp16 was not used"
fi

if [[ -f ${HYPS_ASSETS:-}/detectors/yolox_nano.onnx ]]; then
  say "YOLOX-nano on a photograph"
  cp "$HYPS_ASSETS"/{detectors/yolox_nano.onnx,photos/darknet_dog.jpg} "$work/second/root/"
  echo 'filter: bilinear' >"$work/second/root/yolox_nano.yaml" # The reference boxes were recorded with Pillow.
  expect 0 "is ready" on second hyps deploy /root/yolox_nano.onnx --labels $models/yolox-nano.labels.txt --timeout 600
  on second hyps infer --model yolox_nano /root/darknet_dog.jpg --timeout 600 -o json |
    "$root/tests/package/check_boxes.py" "$HYPS_ASSETS/detectors/yolox_nano.boxes.tsv" || fail "the boxes are wrong"
  expect 0 "is removed" on second hyps remove yolox_nano
else
  say "SKIPPED: YOLOX-nano on a photograph; HYPS_ASSETS has no detectors"
fi

say "the first machine gets another address, and the second finds it"
hub_log=$work/first/var/lib/hyps/logs/hub.log
: >"$hub_log"
lease 192.0.2.2
until_says 120 "$hub_log" "worker.hello worker=second"
expect 0 "second *online" on second hyps get workers

say "the second leaves, and the first goes on alone, and then behind TLS"
kill $second
wait $second || fail "join did not end well"
expect 0 "All hyps services on this machine are stopped" on second hyps leave
expect 0 "star" on first hyps infer $models/images/star.jpg
kill $first
wait $first || fail "init did not end well"
start first secure.log hyps init --secure --name first
first=$!
until_says 120 "$work/secure.log" "no systemd"
expect 0 "star" on first hyps infer $models/images/star.jpg
expect 5 "no MQTT broker" on second hyps --broker 127.0.0.1:1884 get workers

say "the second joins again, in the open zone"
read -ra command < <(on first hyps token create --zone open)
start second second.log "${command[@]:1}" --name second
second=$!
until_says 120 "$work/second.log" "second is in the cluster"
expect 0 "second *online *open" on first hyps get workers
expect 3 "asks for a certificate" on second hyps get workers
kill $second $first
wait $second $first || fail "join or init did not end well"

say "removing the package leaves nothing"
on second apt-get purge --yes --quiet=2 hyps >"$work/purge.log" 2>&1 || fail "apt-get purge"
for path in etc/hyps var/lib/hyps usr/bin/hyps usr/lib/hyps usr/share/hyps; do
  [[ ! -e $work/second/$path ]] || fail "/$path is left"
done
say passed
