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
  ansible.builtin.include_tasks: certificates.yaml
  when: machine.secure

- name: Write the compose file
  ansible.builtin.template:
    src: compose.yaml.j2
    dest: /opt/hyps/compose.yaml
    group: docker
    mode: "640"

- name: Record the machine's role
  ansible.builtin.import_tasks: record.yaml

- name: Start the containers
  ansible.builtin.import_tasks: compose_up.yaml
  vars:
    compose_options: --remove-orphans

- name: Wait for the cluster
  ansible.builtin.import_tasks: wait.yaml

- name: Delete earlier images
  ansible.builtin.shell: |
    for tag in $(docker image ls --format '{% raw %}{{.Tag}}{% endraw %}' --filter 'reference=hyps:????????????'); do
      [ "hyps:$tag" = {{ image }} ] || docker image rm "hyps:$tag" || true
    done
  register: deleted
  changed_when: deleted.stdout != ''
