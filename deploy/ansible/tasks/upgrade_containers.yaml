# Replaces only the image. Results pause from the first task until the second has started the containers.

# Ansible finishes this task on all machines before it begins the next, so old and new hubs never run together.
# The broker stops first, because it would acknowledge images without a hub, and then lose them.
- name: Stop the old broker and hub
  ansible.builtin.shell:
    chdir: /opt/hyps
    cmd: "{{ compose }} stop broker && {{ compose }} stop hub"
  changed_when: true
  when: probe.record.control

# `.env` changes last, so that a run that fails here is repeated.
- name: Start the new containers
  ansible.builtin.shell:
    chdir: /opt/hyps
    cmd: IMAGE={{ image }} {{ compose }} up --detach && sed -i 's/^IMAGE=.*/IMAGE={{ image }}/' .env
  changed_when: true
