# Sets `credentials` to what clients need, and copies the operator's files and the authority to this PC.

# Home Assistant gets a password only when it is asked for or needs its first, so that a revoked one stays so.
- name: Ask for the clients' credentials
  vars:
    access: >-
      hyps access --cafile {{ (keys ~ '/ca.crt') | quote }}
      --image {{ (playbook_dir | dirname | dirname ~ '/models/images/star.jpg') | quote }}
      --http-port {{ machine.settings.get('gateway.http_port') | int or 32168 }}
  ansible.builtin.shell: |
    set -e
    unreported=$(cat /opt/hyps/unreported 2>/dev/null || true)
    {{ access }}
    {% if machine.settings.get('hub.home_assistant') %}
    if [ -n "$unreported" ] || {{ ('hub.home_assistant' in hyps_settings | default({})) | lower }}; then
      echo
      {{ access }} add home-assistant 2>&1 || true
      echo 'If it already has a broker, or must follow a change of leader, use the bridge in docs/home-assistant.md.'
    fi
    {% endif %}
    if [ "$unreported" = open ]; then
      printf '\nThe cluster was open, and is now closed. Give your clients a password, or repeat this command with --anonymous.\n'
      hyps access exposed
    fi
  register: credentials
  changed_when: false
  failed_when: false
  no_log: true

- name: Report a failure
  ansible.builtin.fail:
    msg: "The cluster runs, but `hyps access` has failed: {{ credentials.stderr }}"
  when: credentials.rc != 0

- name: Create a private folder on this PC
  ansible.builtin.file:
    path: "{{ keys }}"
    state: directory
    mode: "700"
  delegate_to: localhost
  become: false

# A new first machine needs this folder.
- name: Pack the authority
  ansible.builtin.shell: umask 077 && tar --create --sort=name --mtime=@0 --file /opt/hyps/authority.tar --directory /etc hyps/certs
  changed_when: false

- name: Fetch it, and the operator's certificate
  ansible.builtin.fetch:
    src: "{{ item }}"
    dest: "{{ keys }}/"
    flat: true
  loop:
    - /opt/hyps/authority.tar
    - /etc/hyps/certs/ca.crt
    - /etc/hyps/certs/operator/operator.crt
    - /etc/hyps/certs/operator/operator.key
  no_log: true

- name: Keep these files private
  ansible.builtin.file:
    path: "{{ keys }}"
    mode: u=rwX,go=
    recurse: true
  delegate_to: localhost
  become: false
  changed_when: false
