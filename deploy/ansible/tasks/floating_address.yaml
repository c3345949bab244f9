# Runs a keepalived of its own, so that Debian's service and its configuration stay the user's.
- name: Install the script for keepalived
  ansible.builtin.copy:
    src: "{{ playbook_dir }}/../package/floating-address"
    dest: /opt/hyps/floating-address
    mode: "755"
  register: floating_script

- name: Read the hub's settings
  ansible.builtin.command: >-
    {{ 'hyps-hub --config /etc/hyps/hub.yaml' if machine.package else 'docker exec hyps-hub hyps-hub' }} --print-config
  register: hub_settings
  changed_when: false
  no_log: true

- name: List the hub's volumes
  ansible.builtin.command: docker inspect --format '{% raw %}{{json .Mounts}}{% endraw %}' hyps-hub
  register: hub_mounts
  changed_when: false
  when: not machine.package

- name: Install the floating address's service
  vars:
    hub: "{{ hub_settings.stdout | from_yaml }}"
    hub_folder: "{{ hub.data_folder | hyps_host_path(hub_mounts.stdout | default('[]') | from_json) }}"
  ansible.builtin.template:
    src: hyps-floating-address.service.j2
    dest: /etc/systemd/system/hyps-floating-address.service
    mode: "644"
  register: floating_unit

- name: Start that service
  ansible.builtin.systemd:
    name: hyps-floating-address
    state: "{{ 'restarted' if floating_script.changed or floating_unit.changed else 'started' }}"
    daemon_reload: "{{ floating_unit.changed }}"
    enabled: true
