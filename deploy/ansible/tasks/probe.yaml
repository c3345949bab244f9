# Sets `probe` on every machine. One that cannot be examined has only `probe.error`.
- name: Connect
  ansible.builtin.raw: echo "connected $(id -un) $SSH_CONNECTION"
  become: false
  register: login
  changed_when: false
  failed_when: false
  check_mode: false
  ignore_unreachable: true

- name: Examine the machine
  ansible.builtin.command:
    cmd: python3 -
    stdin: "{{ lookup('file', 'probe.py') }}"
  become: true
  register: examined
  changed_when: false
  check_mode: false
  ignore_errors: true
  ignore_unreachable: true
  when: login is not unreachable

- name: Note why the machine cannot be examined
  ansible.builtin.set_fact:
    probe:
      error: >-
        {{ 'is unreachable. Check its name, its cable and your SSH key: ' ~ login.msg | trim
           if login.unreachable | default(false) else
           'cannot run Python as root. Check that it has python3, and that your user may use sudo: '
           ~ (examined.stderr | default(examined.module_stderr) | default('', true) or examined.msg) | trim }}
  when: examined.rc | default(1) != 0

- name: Note what was found
  vars:
    # The words are the user, and the address and port of the client and of the server.
    connection_words: "{{ login.stdout.split('connected')[-1].split() }}"
    ssh_address: "{{ connection_words[3:4] | reject('search', ':|^127[.]') | join }}"
    found: "{{ examined.stdout | from_json }}"
  ansible.builtin.set_fact:
    probe: >-
      {{ found | combine({'user': connection_words[0],
                          'address': hyps_address | default(ssh_address or found.routed_address)}) }}
  when: examined.rc | default(1) == 0
