# Examines the machines and sets `machine` on each. It changes nothing, and fails with all problems.
- name: Check the machines
  hosts: hyps
  gather_facts: false
  vars:
    root: "{{ playbook_dir | dirname | dirname }}"
    version: "{{ lookup('file', root ~ '/CMakeLists.txt') | regex_search('(?<=hyps VERSION )[0-9.]+') }}"
    options: >-
      {{ {'control_nodes': hyps_control_nodes | default(none),
          'secure': hyps_secure | bool if hyps_secure is defined else none,
          'package': hyps_package | bool if hyps_package is defined else none,
          'source': hyps_source | default(none),
          'floating_address': hyps_floating_address | default(none),
          'open': hyps_open | default([]),
          'safe': hyps_safe | default([]),
          'settings': hyps_settings | default({})} }}
  tasks:
    - name: Probe the machines
      ansible.builtin.import_tasks: tasks/probe.yaml

    - name: Make the plan
      ansible.builtin.set_fact:
        plan: >-
          {{ options | hyps_plan(groups.hyps | zip(groups.hyps | map('extract', hostvars, 'probe')) | list,
                                 root ~ '/build/hyps_' ~ version) }}
      run_once: true

    - name: Report problems
      ansible.builtin.fail:
        msg: "{{ (plan.problems + ['Nothing was changed.']) | join('\n') }}"
      run_once: true
      when: plan.problems | length > 0

    - name: Select this machine's part
      ansible.builtin.set_fact:
        machine: "{{ plan.machines[inventory_hostname] }}"

    - name: Tell cluster.sh what to build and to reboot
      ansible.builtin.copy:
        dest: "{{ hyps_output }}/{{ item.file }}"
        content: "{{ item.text }}"
        mode: "600"
      loop:
        - {file: builds, text: "{{ plan.builds | join('\n') }}"}
        - {file: reboots, text: "{{ plan.reboots | join(', ') }}"}
      loop_control:
        label: "{{ item.file }}"
      delegate_to: localhost
      run_once: true
      changed_when: false
      when: hyps_output is defined
