# Sets `is_outdated`. Running services are left alone.
- name: Send the package
  ansible.builtin.copy:
    src: "{{ machine.artifact }}"
    dest: /opt/hyps/hyps.deb
    mode: "644"

- name: Check its release
  ansible.builtin.shell: |
    dpkg --compare-versions "$(dpkg-deb --field /opt/hyps/hyps.deb Version)" ge 0.8.0 ||
      { echo 'The package is older than this script. Pass --package=FILE or --build.' >&2; exit 1; }
  changed_when: false

- name: Download its dependencies
  ansible.builtin.shell: |
    set -e
    apt-get update --quiet=2
    apt-get install --yes --quiet=2 --no-install-recommends --download-only -o DPkg::Lock::Timeout=300 \
      /opt/hyps/hyps.deb curl ca-certificates
  changed_when: true
  when: artifact.stat.checksum != probe.package_digest

- name: Note whether the machine has other programs
  ansible.builtin.set_fact:
    is_outdated: "{{ (probe.record | length > 0 or probe.runs_package) and artifact.stat.checksum != probe.package_digest }}"

- name: Stop Debian's own etcd
  ansible.builtin.systemd:
    name: etcd
    state: stopped
    enabled: false
  when: "'etcd-server' in machine.missing_packages"

# Control nodes need each other, so those of a stopped cluster cannot start one at a time.
- name: Start stopped services
  ansible.builtin.systemd:
    name: hyps-{{ item }}
    state: started
    enabled: true
  loop: [broker, hub, manager, voter, gateway, worker]
  when: probe.record.control | default(false) and (machine.dissolves or not (is_outdated or machine.has_open_secrets))
