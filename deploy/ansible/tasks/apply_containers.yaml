- name: Configure the containers
  ansible.builtin.include_tasks: configure_containers.yaml
  when: not is_outdated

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
