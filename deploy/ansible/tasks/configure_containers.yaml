# Writes everything that the containers need. Those that run are left alone.
- name: Write the settings
  ansible.builtin.template:
    src: env.j2
    dest: /opt/hyps/.env
    group: docker
    mode: "640"

- name: Install the hyps command
  ansible.builtin.copy:
    src: hyps
    dest: /usr/local/bin/hyps
    mode: "755"

- name: Distribute the certificates
  ansible.builtin.import_tasks: certificates.yaml

- name: Write the compose file
  ansible.builtin.template:
    src: compose.yaml.j2
    dest: /opt/hyps/compose.yaml
    group: docker
    mode: "640"

- name: Record the machine's role
  ansible.builtin.import_tasks: record.yaml
