# Asks the control node `reporter` about the cluster, and reports how to use it.
- name: Ask the cluster
  ansible.builtin.command: hyps get {{ item }}
  loop: [status -o json, models -o json, status, workers]
  delegate_to: "{{ reporter }}"
  register: asked
  changed_when: false
  failed_when: false
  when: reporter | length > 0

- name: Write the report, which has no secrets
  ansible.builtin.set_fact:
    report: "{{ lookup('template', 'report.j2') }}"

- name: Show the report
  ansible.builtin.debug:
    msg: "{{ report.splitlines() }}"
  when: hyps_output is not defined

- name: Pass the report to cluster.sh
  ansible.builtin.copy:
    dest: "{{ hyps_output }}/report"
    content: "{{ report ~ ('\n' ~ credentials.stdout ~ '\n' if credentials is defined else '') }}"
    mode: "600"
  delegate_to: localhost
  become: false
  changed_when: false
  no_log: true
  when: hyps_output is defined
