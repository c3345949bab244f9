# Replaces only the package. Its installation restarts the services that run.

# upgrade_containers.yaml explains the order. A disabled hub also stays off if the machine reboots meanwhile.
- name: Stop the old broker and hub # noqa: command-instead-of-module
  ansible.builtin.shell: systemctl disable hyps-hub && systemctl stop hyps-broker && systemctl stop hyps-hub
  changed_when: true
  when: probe.record.control | default(probe.runs_hub)

- name: Install the package
  ansible.builtin.import_tasks: install_package.yaml

# An open broker now listens only on loopback, until apply_package.yaml closes it.
- name: Start the new broker and hub # noqa: command-instead-of-module
  ansible.builtin.command: systemctl enable --now hyps-broker hyps-hub hyps-manager hyps-voter hyps-gateway hyps-worker
  changed_when: true
  when: probe.record.control | default(probe.runs_hub) and (machine.first or not machine.has_open_secrets)
