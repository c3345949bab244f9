- name: Install the package
  ansible.builtin.import_tasks: install_package.yaml

- name: Check the settings
  ansible.builtin.command:
    cmd: sh -e
    stdin: "{{ lookup('template', 'validate.sh.j2') }}"
  changed_when: false

# `hyps join` discards the store of a control node that the cluster sees as offline.
- name: Wait for a restarted control node
  ansible.builtin.import_tasks: wait.yaml
  vars:
    otherwise: member
  when: machine.joins and probe.record.control | default(false) and not machine.has_open_secrets

- name: Update the authority
  ansible.builtin.include_tasks: authority.yaml
  when: machine.first

- name: Distribute the certificates
  ansible.builtin.import_tasks: certificates.yaml

- name: Start the cluster, or join it
  vars:
    identity: /opt/hyps/certs/{{ machine.name }}
    is_safe: "{{ machine.zone == 'safe' }}"
  # The machines get their certificates over SSH, so the token for joining is revoked.
  ansible.builtin.shell: >-
    {% if machine.control and not machine.joins %}
    hyps init --name {{ machine.name }} {{ '--secure' if machine.secure else '' }} >/dev/null && hyps token revoke all
    {% else %}
    hyps join {{ machine.peers[0] }} --name {{ machine.name }}
    {{ '--control' if machine.control else '--safe' if is_safe else '' }}
    --identity {{ identity }}
    {{ '--gateway-identity ' ~ identity ~ '-gateway' if is_safe else '' }}
    {% endif %}
  changed_when: true
  when: >-
    not probe.runs_package or
    probe.record != machine.record | combine({'certificates': certificates_digest})

- name: Write the settings
  vars:
    service: "{{ item.key.split('.')[0] }}"
    key: "{{ item.key.split('.')[1] }}"
  ansible.builtin.lineinfile:
    path: /etc/hyps/{{ service }}.yaml
    regexp: "^{{ key }}:"
    line: "{{ key }}: {{ item.value | hyps_yaml_string }}"
    state: "{{ 'present' if item.value else 'absent' }}"
  loop: "{{ machine.settings | dict2items }}"
  register: written
  when: service in machine.services

- name: Restart the services # noqa: no-handler command-instead-of-module
  ansible.builtin.command: systemctl try-restart hyps-*.service
  changed_when: true
  when: written is changed or certificates_digest != probe.record.certificates | default(certificates_digest, true)

- name: Record the machine's role
  ansible.builtin.import_tasks: record.yaml

- name: Wait for the cluster
  ansible.builtin.import_tasks: wait.yaml
