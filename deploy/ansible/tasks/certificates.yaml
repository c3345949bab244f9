# Copies this machine's certificates from the first machine to /opt/hyps/certs, and sets `certificates_digest`.
- name: Issue the certificates
  vars:
    members: "{{ plan.machines.values() | list }}"
  ansible.builtin.command:
    cmd: bash -s
    stdin: "{{ lookup('file', 'issue.sh') }}"
  environment:
    WORKERS: "{{ members | map(attribute='name') | join(' ') }}"
    GATEWAYS: "{{ members | selectattr('zone', 'eq', 'safe') | map(attribute='gateway') | join(' ') }}"
    OPEN: "{{ members | selectattr('zone', 'eq', 'open') | map(attribute='gateway') | join(' ') }}"
    ACCELERATORS: "{{ machine.accelerators | join(' ') }}"
    HOME_ASSISTANT: "{{ 'home-assistant' if machine.home_assistant else '' }}"
    HOSTS: "{{ (machine.brokers + groups.hyps[: machine.control_nodes] + [machine.floating_address]) | join(' ') }}"
  register: issued
  changed_when: issued.stdout != ''
  when: machine.first

- name: Pack the certificates
  ansible.builtin.shell:
    executable: /bin/bash
    chdir: /etc/hyps/certs
    cmd: |
      set -o pipefail
      tar --create --sort=name --mtime=@0 --owner=0 --group=0 --mode=u=rwX,go= {{ machine.certificates | join(' ') }} | base64
  delegate_to: "{{ groups.hyps[0] }}"
  register: packed
  changed_when: false
  no_log: true

- name: Note their digest
  ansible.builtin.set_fact:
    certificates_digest: "{{ (packed.stdout | hash('sha256'))[:16] }}"

# The containers' user has the UID 10001.
- name: Unpack the certificates
  ansible.builtin.shell:
    executable: /bin/bash
    stdin: "{{ packed.stdout }}"
    cmd: |
      set -eo pipefail
      rm -rf /opt/hyps/certs
      mkdir --mode=755 /opt/hyps/certs
      cd /opt/hyps/certs
      base64 --decode | tar --extract --touch
      {% if not machine.package %}
      chown --recursive 10001 -- *
      [ ! -e operator ] || chown --recursive {{ probe.user | quote }} operator
      {% endif %}
  changed_when: true
  no_log: true
  when: certificates_digest != probe.record.certificates | default('')
