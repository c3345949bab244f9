#!/bin/sh
# Sets up hyps on a cluster of Raspberry Pis over SSH. Run it on a PC.
#
#   deploy/cluster.sh up [OPTION...] HOST...        installs, extends or upgrades the cluster
#   deploy/cluster.sh status HOST...                shows the machines and the cluster
#   deploy/cluster.sh down [--delete-data] HOST...  stops hyps on these machines
#
# A HOST is [USER@]NAME[:PORT]. The first one runs the broker and the hub. The machines get
# certificates, and `up` prints a password for clients and a link for your browser.
#
# Options of `up`. The cluster remembers them, so later runs need only the hosts.
#   --open HOST               gives this machine no work that shows images or results (repeatable)
#   --safe HOST               undoes --open
#   --control-nodes 3         lets the first three machines take over from each other
#   --floating-address IP     moves this spare address to the leader of those three; `none` removes it
#   --secure                  puts clients and browsers behind TLS, for a network that may be tapped
#   --anonymous               lets devices without a password act as a client; --no-anonymous undoes it
#   --home-assistant          announces the cameras to Home Assistant, and prints what to enter there
#   --set SERVICE.KEY=VALUE   changes a setting, such as hub.show_pictures=true; no value resets it
#   --image NAME|FILE         pulls this image, or copies this archive, instead of building one
#   --package[=FILE]          installs the Debian package instead of containers
#   --build                   builds from this clone again, after --image or --package=FILE
#
# If sudo needs a password on the machines, the script asks for it once. Without a terminal, add
# `-- --ask-become-pass` and pipe it in. Other arguments after `--` go to ansible-playbook.
set -eu
unset CDPATH password # An inherited variable would export the password.
root=$(cd "$(dirname "$0")/.." && pwd)
system=$(uname -s)

usage() { sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$0"; }
say() { printf 'cluster.sh: %s\n' "$*" >&2; }
fail() { # MESSAGE [CODE]
  say "$1"
  exit "${2:-2}"
}
has() { command -v "$1" >/dev/null; }

json_string() ( # TEXT
  LC_ALL=C rest=$1
  printf '"'
  while [ -n "$rest" ]; do
    byte=${rest%"${rest#?}"}
    rest=${rest#?}
    case $byte in
      [[:cntrl:]] | \\ | \") printf '\\u%04x' "'$byte" ;;
      *) printf '%s' "$byte" ;;
    esac
  done
  printf '"'
)
quoted() { # TEXT, as a value in which Ansible evaluates nothing
  printf '{"__ansible_unsafe": %s}' "$(json_string "$1")"
}
name_of() { # HOST
  name=${1#*@}
  printf '%s' "${name%:*}"
}
absolute() { # FILE, which need not exist
  case $1 in
    /*) printf '%s' "$1" ;;
    *) printf '%s' "$PWD/${1#./}" ;;
  esac
}

add_host() { # HOST
  printf '%s' "$1" | tr '\n' ' ' | grep -Eq '^([[:alnum:]_.-]+@)?[[:alnum:]_][[:alnum:]_.-]*(:[0-9]+)?$' ||
    fail "'$1' is not a host; write [USER@]NAME[:PORT]"
  case "$names " in *" $(name_of "$1") "*) fail "$(name_of "$1") is listed twice" ;; esac
  names="$names $(name_of "$1")"
  case $1 in
    *@*) echo "${1#*@} ansible_user=${1%@*}" ;;
    *) echo "$1" ;;
  esac >>"$work/inventory"
}

choose_package() { # true|false
  [ "${package:-$1}" = "$1" ] || fail "choose either --image or --package"
  package=$1
}

how_to_install() { # DEBIAN_PACKAGE FEDORA_PACKAGE OTHER_PACKAGE
  if [ "$system" = Darwin ]; then
    echo "run 'brew install $3' (https://brew.sh)"
  elif has apt-get; then
    echo "run 'sudo apt install $1'"
  elif has dnf; then
    echo "run 'sudo dnf install $2'"
  else
    echo "install the package $3"
  fi
}

# Sets `own_ansible` to a folder with Debian's Ansible, unless this PC has 2.14 or later.
find_ansible() {
  own_ansible=''
  version=$(LC_ALL=$locale ansible-playbook --version 2>/dev/null </dev/null | sed -n 1p)
  if printf '%s\n' "$version" | grep -Eq 'core (2\.(1[4-9]|[2-9][0-9])|[3-9])\.'; then return; fi
  advice="Ansible 2.14 or later is missing; $(how_to_install ansible-core ansible-core ansible)"
  [ "$system" = Linux ] || fail "$advice"
  has python3 || fail "Python 3 is missing; $(how_to_install python3 python3 python3)"
  own_ansible=$root/build/ansible
  "$root/deploy/cross/debian.py" unpack 12 "$own_ansible" ansible-core ||
    fail "Ansible 2.14 or later is missing, and Debian's could not be unpacked"
}

ansible_playbook() ( # ARGUMENT...
  if [ -n "$own_ansible" ]; then
    # Its OpenSSL would look for modules where only Debian has them.
    OPENSSL_MODULES=$own_ansible/usr/lib/$(uname -m)-linux-gnu/ossl-modules
    export OPENSSL_MODULES
    set -- "$own_ansible/usr/bin/python3" "$own_ansible/usr/bin/ansible-playbook" "$@"
  else
    set -- ansible-playbook "$@"
  fi
  LC_ALL=$locale ANSIBLE_CONFIG=$root/deploy/ansible/ansible.cfg PYTHONDONTWRITEBYTECODE=1 "$@"
)

play() { # PLAYBOOK [ARGUMENT...]
  playbook=$root/deploy/ansible/$1.yaml
  shift
  set -- --inventory "$work/inventory" --extra-vars "@$work/variables.json" "$@"
  if [ -n "${password:-}" ]; then
    # printf is built into the shell, so the password appears in no command line.
    printf '%s\n' "$password" | ansible_playbook "$@" --become-password-file - "$playbook"
  else
    ansible_playbook "$@" "$playbook"
  fi
}

read_password() {
  if [ -t 0 ]; then
    terminal=$(stty -g)
    stty -echo
    printf 'Password for sudo on the machines: ' >&2
  fi
  IFS= read -r password || true
  if [ -t 0 ]; then
    stty "$terminal"
    echo >&2
  fi
}

# Prints the machines whose sudo lacks the right password. The next playbook reports other failures.
locked_machines() { # [ARGUMENT...]
  : >"$work/locked"
  play sudo "$@" >/dev/null 2>&1 || true
  cat "$work/locked"
}

unlock_sudo() { # [ARGUMENT...]
  if [ "$password_source" = auto ]; then
    locked=$(locked_machines "$@")
    [ -n "$locked" ] || return 0
    [ -t 0 ] || fail "sudo needs a password on $locked, but there is no terminal to ask in.
Add \`-- --ask-become-pass\` and pipe the password in. Nothing was changed." 1
  fi
  read_password
  locked=$(locked_machines "$@")
  [ -z "$locked" ] || fail "sudo refused the password on $locked. All machines need the same password,
and your user must be allowed to use sudo. Nothing was changed." 1
}

# Succeeds if machines need a reboot, and the user allows it.
may_reboot() {
  [ -t 0 ] && [ -s "$work/reboots" ] || return 1
  printf 'Memory limits need one reboot of %s. Reboot during the installation? [Y/n] ' "$(cat "$work/reboots")" >&2
  read -r answer || return 1
  case $answer in '' | [Yy]*) ;; *) return 1 ;; esac
}

cannot_build="building needs Linux, and this PC runs $system. Run this command on a Linux PC or in a
virtual machine, or pass --image or --package=FILE with a file that deploy/package.sh made there."
require_builder() {
  [ "$system" = Linux ] || fail "$cannot_build"
  "$root/deploy/package.sh" --check || exit 2
}

# Builds a package or an image, unless the file is newer than its sources.
build() { # ARCHITECTURE RELEASE FILE
  if [ -e "$3" ] && [ -z "$(cd "$root" && find CMakeLists.txt CMakePresets.json .dockerignore common services page/www models docker deploy/spdx.sh \
    deploy/cross deploy/package deploy/package.sh deploy/install.sh deploy/mosquitto.conf -newer "$3")" ]; then
    return
  fi
  require_builder
  case $3 in *.deb) image=no ;; *) image=yes ;; esac
  IMAGE=$image "$root/deploy/package.sh" "$1" "$2"
}

action=${1:-}
case $action in
  up | status | down) shift ;;
  -h | --help) usage && exit ;;
  *) usage >&2 && exit 2 ;;
esac

terminal=''
work=$(mktemp -d)
trap 'rm -rf "$work"; [ -z "$terminal" ] || stty "$terminal"' EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM
echo '[hyps]' >"$work/inventory"

# The lists hold JSON, with a comma before each item.
names='' open='' safe='' settings='' variables='' package=''
unset source # Empty means --build, and unset leaves the choice to the cluster's record.
while [ $# -gt 0 ]; do
  word=$1
  shift
  case $word in
    --open=* | --safe=* | --control-nodes=* | --floating-address=* | --set=* | --image=*)
      set -- "${word#*=}" "$@"
      word=${word%%=*}
      ;;
  esac
  case $word in
    --open | --safe | --control-nodes | --floating-address | --set | --image)
      [ -n "${1:-}" ] || fail "$word needs a value"
      value=$1
      shift
      ;;
  esac
  case $action:$word in
    *:--) break ;;
    *:-h | *:--help) usage && exit ;;
    up:--open) open="$open,$(quoted "$(name_of "$value")")" ;;
    up:--safe) safe="$safe,$(quoted "$(name_of "$value")")" ;;
    up:--control-nodes) variables="$variables,\"hyps_control_nodes\": $(quoted "$value")" ;;
    up:--floating-address)
      [ "$value" != none ] || value=''
      variables="$variables,\"hyps_floating_address\": $(quoted "$value")"
      ;;
    up:--secure) variables="$variables,\"hyps_secure\": true" ;;
    up:--anonymous) variables="$variables,\"hyps_anonymous\": true" ;;
    up:--no-anonymous) variables="$variables,\"hyps_anonymous\": false" ;;
    up:--home-assistant) settings="$settings,\"hub.home_assistant\": \"homeassistant\"" ;;
    up:--set)
      [ "${value#*=}" != "$value" ] || fail "write --set SERVICE.KEY=VALUE"
      settings="$settings,$(json_string "${value%%=*}"): $(quoted "${value#*=}")"
      ;;
    up:--image)
      choose_package false
      source=$value
      [ ! -f "$value" ] || source=$(absolute "$value")
      ;;
    up:--package) choose_package true ;;
    up:--package=) fail "--package= needs a value" ;;
    up:--package=*)
      choose_package true
      source=$(absolute "${word#*=}")
      ;;
    up:--build) source='' ;;
    down:--delete-data) variables="$variables,\"hyps_delete_data\": true" ;;
    *:-*) fail "'$action' has no option $word; see --help" ;;
    *) add_host "$word" ;;
  esac
done
[ -n "$names" ] || fail "name the machines, for example: deploy/cluster.sh $action pi1 pi2 pi3"
[ -z "$package" ] || variables="$variables,\"hyps_package\": $package"
[ -z "${source+given}" ] || variables="$variables,\"hyps_source\": $(quoted "$source")"
printf '{"hyps_open": [%s], "hyps_safe": [%s], "hyps_settings": {%s}, "hyps_output": %s%s}\n' \
  "${open#,}" "${safe#,}" "${settings#,}" "$(quoted "$work")" "$variables" >"$work/variables.json"

# Ansible would ask for the password once per playbook, so the script takes over that option.
password_source=auto
for word; do
  shift
  case $word in
    -K | --ask-become*) password_source=input && continue ;;
    --become-pass*) password_source=ansible ;;
  esac
  set -- "$@" "$word"
done

if [ "$action" = up ] && [ -z "${source:-}" ]; then
  if [ -n "${source+given}" ]; then
    require_builder
  elif [ "$system" != Linux ]; then
    say "$cannot_build Checking whether the cluster remembers one."
  fi
fi
has ssh || fail "ssh is missing; $(how_to_install openssh-client openssh-clients openssh)"
# Ansible insists on a UTF-8 locale, and macOS may lack the neutral one.
if [ "$system" = Darwin ]; then locale=en_US.UTF-8; else locale=C.UTF-8; fi
find_ansible
[ "$password_source" = ansible ] || unlock_sudo "$@"

# The question and the build come between two playbooks, where they have the terminal.
if [ "$action" = up ] && { [ -z "${source:-}" ] || [ -t 0 ]; }; then
  play check "$@" || exit 1
  if may_reboot; then set -- "$@" --extra-vars hyps_reboot=true; fi
  while read -r architecture release file <&3 || [ -n "$file" ]; do
    build "$architecture" "$release" "$file" 3<&-
  done 3<"$work/builds"
fi

code=0
play "$action" "$@" || code=1
if [ -e "$work/report" ]; then
  cat "$work/report"
  if grep -q mosquitto_pub "$work/report" && ! has mosquitto_pub; then
    say "for the MQTT commands, $(how_to_install mosquitto-clients mosquitto mosquitto)"
  fi
fi
exit $code
