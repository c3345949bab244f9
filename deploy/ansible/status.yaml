# Shows the machines and the cluster. It changes nothing, and fails if something does not run.
- name: Show the cluster
  hosts: hyps
  gather_facts: false
  tasks:
    - name: Probe the machines
      ansible.builtin.import_tasks: tasks/probe.yaml

    - name: List the running services
      ansible.builtin.command: >-
        {% if probe.record.package %}
        systemctl list-units --plain --no-legend --state=running hyps-*.service
        {% else %}
        docker ps --filter status=running --filter label=com.docker.compose.project=hyps
        {% endif %}
      become: true
      register: listed
      changed_when: false
      failed_when: false
      when: probe.record | default({}) | length > 0

    - name: Summarise the machine
      vars:
        running: "{{ listed.stdout | default('') | regex_findall('\\bhyps-([a-z]+)') }}"
        floats: "{{ probe.record.floating_address | default('') != '' and probe.record.control }}"
        stopped: >-
          {{ probe.record.services | default([]) | reject('in', running) | list +
             (['floating-address'] if floats and not probe.runs_floating_address else []) }}
      ansible.builtin.set_fact:
        is_healthy: "{{ listed is not skipped and stopped | length == 0 }}"
        summary: >-
          {{ probe.error if probe.error is defined else
             'has no hyps from deploy/cluster.sh.' if listed is skipped else
             'does not run: ' ~ stopped | join(', ') ~ '. `deploy/cluster.sh up` starts them.' if stopped else
             'runs: ' ~ probe.record.services | join(', ') ~ '.' }}

    - name: Report
      vars:
        control: >-
          {{ groups.hyps | map('extract', hostvars) | selectattr('probe.record.control', 'defined')
             | selectattr('probe.record.control') | sort(attribute='is_healthy', reverse=true)
             | map(attribute='inventory_hostname') | list }}
        reporter: "{{ control[:1] | join }}"
      become: true
      run_once: true
      ansible.builtin.import_tasks: tasks/report.yaml

    - name: Fail if something does not run
      ansible.builtin.fail:
        msg: "{{ summary if not is_healthy else 'The cluster does not respond.' }}"
      when: not is_healthy or 'Clients connect' not in report
