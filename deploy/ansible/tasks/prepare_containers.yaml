# Sets `image`, a tag that is named after the image's contents, and `is_outdated`. Running containers are left alone.
- name: Start Docker
  ansible.builtin.systemd:
    name: docker
    state: started
    enabled: true

- name: Let the SSH user run docker
  ansible.builtin.user:
    name: "{{ probe.user }}"
    groups: docker
    append: true
  when: probe.user != 'root'

- name: Enable the memory cgroup
  ansible.builtin.lineinfile:
    path: /boot/firmware/cmdline.txt
    regexp: '^(?!.*cgroup_enable=memory)(.*root=.*?)\s*$'
    line: '\1 cgroup_enable=memory cgroup_memory=1'
    backrefs: true
  when: inventory_hostname in plan.reboots

# One machine at a time, so that a running cluster loses only one.
- name: Reboot
  ansible.builtin.reboot:
    msg: hyps enables the memory cgroup
  throttle: 1
  register: rebooted
  when: inventory_hostname in plan.reboots and hyps_reboot | default(false) | bool

- name: Examine the rebooted machine
  ansible.builtin.include_tasks: probe.yaml
  when: rebooted is not skipped

- name: Install the service that copies the host's files
  ansible.builtin.copy:
    src: "{{ item.path | basename }}"
    dest: "{{ item.path }}"
    mode: "{{ item.mode }}"
  loop:
    - {path: /opt/hyps/copy-host-files, mode: "755"}
    - {path: /etc/systemd/system/hyps-host-files.service, mode: "644"}
  register: copier

- name: Start that service
  ansible.builtin.systemd:
    name: hyps-host-files
    state: "{{ 'restarted' if copier.changed else 'started' }}"
    daemon_reload: "{{ copier.changed }}"
    enabled: true

- name: Copy the image
  when: artifact.stat.exists
  block:
    - name: Name the image
      ansible.builtin.set_fact:
        image: hyps:{{ artifact.stat.checksum[:12] }}

    - name: Look for the image
      ansible.builtin.command: docker image ls --quiet {{ image }}
      register: present
      changed_when: false

    - name: Check the space for the image
      ansible.builtin.fail:
        msg: >-
          {{ inventory_hostname }} has only {{ probe.free_mb }} MB of free disk space.
          Free {{ machine.artifact | hyps_loading_mb }} MB for loading the image.
      when: present.stdout == '' and probe.free_mb < machine.artifact | hyps_loading_mb

    - name: Send the image
      ansible.builtin.copy:
        src: "{{ machine.artifact }}"
        dest: /opt/hyps/image.tar
        mode: "600"
      when: present.stdout == ''

    - name: Load the image
      ansible.builtin.shell: |
        set -e
        trap 'rm /opt/hyps/image.tar' EXIT
        loaded=$(docker load --quiet --input /opt/hyps/image.tar)
        docker tag "${loaded##* }" {{ image }}
        case ${loaded##* } in sha256:*) ;; *) docker image rm "${loaded##* }" ;; esac
      changed_when: true
      when: present.stdout == ''

- name: Pull the image
  when: not artifact.stat.exists
  block:
    # Compose gets a fixed tag, so that a moving one cannot upgrade a machine out of turn.
    - name: Pull the image
      ansible.builtin.shell: |
        set -e
        name={{ machine.artifact | quote }}
        docker pull --quiet "$name" >/dev/null
        tag=hyps:$(expr substr "$(docker image ls --quiet --no-trunc "$name")" 8 12)
        [ -n "$(docker image ls --quiet "$tag")" ] || echo pulled
        docker tag "$name" "$tag"
        docker image rm "$name" >/dev/null
        echo "$tag"
      register: pulled
      changed_when: "'pulled' in pulled.stdout_lines"

    - name: Name the image
      ansible.builtin.set_fact:
        image: "{{ pulled.stdout_lines[-1] }}"

- name: Check the image and the settings
  ansible.builtin.command:
    cmd: docker run --rm --interactive --network none {{ image }} sh -e
    stdin: "{{ lookup('template', 'validate.sh.j2') }}"
  changed_when: false

- name: Choose the compose command
  ansible.builtin.set_fact:
    compose: "{{ probe.compose or ('docker-compose' if probe.release == '12' else 'docker compose') }}"

- name: Note whether the machine has other programs
  ansible.builtin.set_fact:
    is_outdated: "{{ probe.record | length > 0 and (machine.was_open or probe.images | unique != [image]) }}"

# Control nodes need each other, so those of a stopped cluster cannot start one at a time.
- name: Start stopped containers
  ansible.builtin.include_tasks: compose_up.yaml
  vars:
    compose_options: --no-recreate
  when: probe.record | length > 0 and (machine.dissolves or not is_outdated)
