# Creates or updates the first machine's authority, and issues every machine's certificates.
- name: Note that the clients' credentials must be reported
  ansible.builtin.copy:
    dest: /opt/hyps/unreported
    content: "{{ 'open' if machine.was_open or (probe.runs_package and not probe.authority) else 'new' }}"
    mode: "600"
    force: false
  when: probe.record.closed is not defined

- name: Issue the certificates
  vars:
    members: "{{ plan.machines.values() | list }}"
  ansible.builtin.command:
    cmd: bash -s
    stdin: "{{ lookup('file', 'issue.sh') }}"
  environment:
    IMAGE: "{{ '' if machine.package else image }}"
    CHOICES: >-
      --passwords {{ 'tls' if machine.secure else 'plain' }}
      {{ '' if hyps_anonymous is not defined else '--anonymous' if hyps_anonymous | bool else '--no-anonymous' }}
    SAFE: "{{ members | selectattr('zone', 'eq', 'safe') | map(attribute='name') | join(' ') }}"
    OPEN: "{{ members | selectattr('zone', 'eq', 'open') | map(attribute='name') | join(' ') }}"
    ACCELERATORS: "{{ probe.record.accelerators | default([]) | join(' ') }}"
    HOSTS: "{{ (machine.brokers + groups.hyps[: machine.control_nodes] + [machine.floating_address]) | join(' ') }}"
  register: issued
  changed_when: issued.stdout != ''

# Without an address, `hyps access` prints the leader's.
- name: Tell `hyps access` the clients' address
  ansible.builtin.copy:
    dest: /etc/hyps/certs/hyps-access/host
    content: "{{ machine.floating_address if machine.control_nodes == 3 else machine.address }}\n"
    mode: "644"
