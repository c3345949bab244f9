- name: Send the package
  ansible.builtin.copy:
    src: "{{ machine.artifact }}"
    dest: /opt/hyps/hyps.deb
    mode: "644"

- name: Stop Debian's own etcd
  ansible.builtin.systemd:
    name: etcd
    state: stopped
    enabled: false
  when: "'etcd-server' in machine.missing_packages"

# Control nodes need each other, so those of a stopped cluster cannot start one at a time.
- name: Start stopped services
  ansible.builtin.systemd:
    name: hyps-{{ item }}
    state: started
    enabled: true
  loop: [broker, hub, manager, voter, gateway, worker]
  when: probe.record.control | default(false)
