- name: Create a private folder on this PC
  ansible.builtin.file:
    path: ~/.hyps/clusters/{{ machine.name }}
    state: directory
    mode: "700"
  delegate_to: localhost
  become: false

- name: Fetch the operator's certificate and the dashboard's password
  ansible.builtin.fetch:
    src: /etc/hyps/certs/{{ item }}
    dest: ~/.hyps/clusters/{{ machine.name }}/
    flat: true
    fail_on_missing: false
  loop: [ca.crt, operator/operator.crt, operator/operator.key, guest-password]
