#!/usr/bin/env bash
# Sets up hyps on a cluster of Raspberry Pis over SSH. Run it on a PC.
#
#   deploy/cluster.sh up [OPTION...] HOST...        installs, extends or upgrades the cluster
#   deploy/cluster.sh status HOST...                shows the machines and the cluster
#   deploy/cluster.sh down [--delete-data] HOST...  stops hyps on these machines
#
# A HOST is [USER@]NAME[:PORT]. The first one runs the broker and the hub.
#
# Options of `up`. The cluster remembers them, so later runs need only the hosts.
#   --open HOST               gives this machine no work that shows images or results (repeatable)
#   --safe HOST               undoes --open
#   --control-nodes 3         lets the first three machines take over from each other
#   --secure                  requires certificates
#   --set SERVICE.KEY=VALUE   changes a setting, such as hub.show_pictures=true; no value resets it
#   --image NAME|FILE         pulls this image, or copies this archive, instead of building one
#   --package[=FILE]          installs the Debian package instead of containers
#   --build                   builds from this clone again, after --image or --package=FILE
#
# Arguments after `--` go to ansible-playbook. Add `-- --ask-become-pass` if sudo needs a password.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)

usage() { sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$0"; }
fail() {
  echo "cluster.sh: $*" >&2
  exit 2
}

require() { # COMMAND PACKAGE
  command -v "$1" >/dev/null && return
  command -v apt-get >/dev/null || fail "$1 is missing; install $2"
  local sudo=sudo
  [[ $EUID != 0 ]] || sudo='env'
  echo "cluster.sh: installing $2"
  $sudo apt-get update --quiet=2
  $sudo apt-get install --yes --quiet=2 --no-install-recommends "$2" >/dev/null
}

quoted() { # TEXT, as a JSON string
  local text=${1//\\/\\\\}
  echo "\"${text//\"/\\\"}\""
}
joined() { local IFS=, && echo "$*"; }
name_of() { # HOST
  local name=${1#*@}
  echo "${name%:*}"
}

action=${1:-}
case $action in
  up | status | down) shift ;;
  -h | --help) usage && exit ;;
  *) usage >&2 && exit 2 ;;
esac

hosts=() open=() safe=() settings=() variables=()
while (($#)); do
  word=$1
  shift
  case $word in
    --open=* | --safe=* | --control-nodes=* | --set=* | --image=*)
      set -- "${word#*=}" "$@"
      word=${word%%=*}
      ;&
    --open | --safe | --control-nodes | --set | --image)
      [[ -n ${1:-} ]] || fail "$word needs a value"
      value=$1
      shift
      ;;
  esac
  case $action:$word in
    *:--) break ;;
    *:-h | *:--help) usage && exit ;;
    up:--open) open+=("$(quoted "$(name_of "$value")")") ;;
    up:--safe) safe+=("$(quoted "$(name_of "$value")")") ;;
    up:--control-nodes) variables+=("\"hyps_control_nodes\": $(quoted "$value")") ;;
    up:--secure) variables+=('"hyps_secure": true') ;;
    up:--set)
      [[ $value == *=* ]] || fail "write --set SERVICE.KEY=VALUE"
      settings+=("$(quoted "${value%%=*}"): $(quoted "${value#*=}")")
      ;;
    up:--image)
      [[ ! -f $value ]] || value=$(realpath "$value")
      variables+=('"hyps_package": false')
      source=$value
      ;;
    up:--package) variables+=('"hyps_package": true') ;;
    up:--package=*)
      variables+=('"hyps_package": true')
      source=$(realpath --canonicalize-missing "${word#*=}")
      ;;
    up:--build) source='' ;;
    down:--delete-data) variables+=('"hyps_delete_data": true') ;;
    *:-*) fail "'$action' has no option $word; see --help" ;;
    *) hosts+=("$word") ;;
  esac
done
((${#hosts[@]})) || fail "name the machines, for example: deploy/cluster.sh $action pi1 pi2 pi3"
[[ ${variables[*]} != *'package": true'* || ${variables[*]} != *'package": false'* ]] ||
  fail "choose either --image or --package"
[[ ! -v source ]] || variables+=("\"hyps_source\": $(quoted "$source")")

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
declare -A listed=()
echo '[hyps]' >"$work/inventory"
for host in "${hosts[@]}"; do
  [[ $host =~ ^(([[:alnum:]_.-]+)@)?([[:alnum:]_][[:alnum:]_.-]*(:[0-9]+)?)$ ]] ||
    fail "'$host' is not a host; write [USER@]NAME[:PORT]"
  echo "${BASH_REMATCH[3]}${BASH_REMATCH[2]:+ ansible_user=${BASH_REMATCH[2]}}" >>"$work/inventory"
  [[ -z ${listed[$(name_of "$host")]:-} ]] || fail "$(name_of "$host") is listed twice"
  listed[$(name_of "$host")]=yes
done
variables+=("\"hyps_open\": [$(joined "${open[@]}")]" "\"hyps_safe\": [$(joined "${safe[@]}")]"
  "\"hyps_settings\": {$(joined "${settings[@]}")}" "\"hyps_output\": $(quoted "$work")")
echo "{$(joined "${variables[@]}")}" >"$work/variables.json"

require ssh openssh-client
require ansible-playbook ansible-core
require mosquitto_pub mosquitto-clients

ansible_arguments=("$@")
play() { # PLAYBOOK
  # Ansible insists on a UTF-8 locale.
  LC_ALL=C.UTF-8 ANSIBLE_CONFIG=$root/deploy/ansible/ansible.cfg PYTHONDONTWRITEBYTECODE=1 \
    ansible-playbook --inventory "$work/inventory" --extra-vars "@$work/variables.json" \
    "${ansible_arguments[@]}" "$root/deploy/ansible/$1.yaml"
}

# Builds a package or an image, unless the file is newer than its sources.
build() { # ARCHITECTURE RELEASE FILE
  local sources=(CMakeLists.txt common services page/www models docker deploy/package deploy/install.sh deploy/mosquitto.conf)
  if [[ -e $3 && -z $(cd "$root" && find "${sources[@]}" -newer "$3" -print -quit) ]]; then return; fi
  local image=yes
  [[ $3 != *.deb ]] || image=no
  IMAGE=$image "$root/deploy/package.sh" "$1" "$2"
}

# The build runs between two playbooks, where it can show its progress and ask for a password.
if [[ $action == up && -z ${source:-} ]]; then
  play check || exit 1
  mapfile -t builds <"$work/builds"
  for line in "${builds[@]}"; do
    read -r architecture release file <<<"$line"
    build "$architecture" "$release" "$file"
  done
fi

code=0
play "$action" || code=1
[[ ! -e $work/report ]] || cat "$work/report"
exit $code
