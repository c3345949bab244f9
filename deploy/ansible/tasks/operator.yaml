# Copies the operator's files to this PC, and sets `operator_login` if it creates the first one.
- name: Create a private folder on this PC
  ansible.builtin.file:
    path: ~/.hyps/clusters/{{ machine.name }}
    state: directory
    mode: "700"
  delegate_to: localhost
  become: false

- name: Fetch the certificates and the guest's password for the broker
  ansible.builtin.fetch:
    src: /etc/hyps/certs/{{ item }}
    dest: ~/.hyps/clusters/{{ machine.name }}/
    flat: true
    fail_on_missing: false
  loop: >-
    {{ ['ca.crt', 'operator/operator.crt', 'operator/operator.key', 'guest-password'] +
       (['home-assistant/home-assistant.crt', 'home-assistant/home-assistant.key'] if machine.home_assistant else []) }}

- name: Keep only the hash of that password on the machine
  ansible.builtin.file:
    path: /etc/hyps/certs/guest-password
    state: absent

- name: List the dashboard's logins
  ansible.builtin.command: hyps login list -o json
  register: logins
  changed_when: false

- name: Create the operator's login
  ansible.builtin.command: hyps login add operator --as operator
  register: operator_login
  changed_when: true
  no_log: true
  when: not logins.stdout | from_json | selectattr('role', 'eq', 'operator') | list
