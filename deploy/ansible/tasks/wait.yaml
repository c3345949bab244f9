- name: Wait until the machine serves
  block:
    - name: Wait for the worker and the control nodes
      ansible.builtin.command:
        cmd: python3 - {{ machine.name }} {{ 'redundant' if machine.waits_for_redundancy else otherwise | default('') }}
        stdin: "{{ lookup('file', 'wait.py') }}"
      # `hyps leave` removes the package's note of the broker.
      environment:
        HYPS_BROKER: mqtts://127.0.0.1:8883
      delegate_to: "{{ groups.hyps[0] }}"
      changed_when: false
  rescue:
    - name: Report the failure
      ansible.builtin.fail:
        msg: >-
          {{ inventory_hostname }} did not come up, and the machines after it kept their settings. For its logs, run
          `{{ "journalctl --unit 'hyps-*'" if machine.package else 'cd /opt/hyps && ' ~ compose ~ ' logs' }}` there.
