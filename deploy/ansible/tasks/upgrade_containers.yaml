# Results pause only during the last two tasks. A run that fails is repeated, because a container has the old image.
- name: Configure the new containers
  ansible.builtin.import_tasks: configure_containers.yaml

# Ansible finishes this task on all machines before it begins the next, so old and new hubs never run together.
# The broker stops first, because it would acknowledge images without a hub, and then lose them.
- name: Stop the old broker and hub
  ansible.builtin.shell:
    chdir: /opt/hyps
    cmd: "{{ compose }} stop broker && {{ compose }} stop hub"
  changed_when: true
  when: probe.record.control

- name: Start the new containers
  ansible.builtin.import_tasks: compose_up.yaml
  vars:
    compose_options: --remove-orphans
