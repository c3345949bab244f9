# Copies this machine's certificates from the first machine to /opt/hyps/certs, and sets `certificates_digest`.
- name: Pack the certificates
  ansible.builtin.shell:
    executable: /bin/bash
    chdir: /etc/hyps/certs
    cmd: |
      set -o pipefail
      tar --create --sort=name --mtime=@0 --owner=0 --group=0 --mode=u=rwX,go= {{ machine.certificates | join(' ') }} | base64
  delegate_to: "{{ groups.hyps[0] }}"
  register: packed
  changed_when: false
  no_log: true

- name: Note their digest
  ansible.builtin.set_fact:
    certificates_digest: "{{ (packed.stdout | hash('sha256'))[:16] }}"

# The containers' user has the UID 10001. As with the package, a safe worker's hyps command acts as its gateway's operator.
- name: Unpack the certificates
  ansible.builtin.shell:
    executable: /bin/bash
    stdin: "{{ packed.stdout }}"
    cmd: |
      set -eo pipefail
      rm -rf /opt/hyps/certs
      mkdir --mode=755 /opt/hyps/certs
      cd /opt/hyps/certs
      base64 --decode | tar --extract --touch
      {% if not machine.package %}
      chown --recursive 10001 -- *
      {% if machine.zone == 'safe' and not machine.control %}
      mkdir --mode=700 operator
      cp {{ machine.gateway }}/ca.crt operator
      for part in crt key; do cp {{ machine.gateway }}/{{ machine.gateway }}-operator.$part operator/operator.$part; done
      {% endif %}
      [ ! -e operator ] || chown --recursive {{ probe.user | quote }} operator
      {% endif %}
  changed_when: true
  no_log: true
  when: certificates_digest != probe.record.certificates | default('')

# The policy changes with every password, so it is not part of the digest. A running broker follows it.
- name: Give a further control node the access policy
  when: machine.control and not machine.first
  vars:
    # `hyps join` expects it beside the certificates, and the containers' mount must outlast those.
    policy_folder: /opt/hyps/{{ 'certs/' if machine.package else '' }}hyps-access
  block:
    - name: Read the policy
      ansible.builtin.slurp:
        src: /etc/hyps/certs/hyps-access/policy
      delegate_to: "{{ groups.hyps[0] }}"
      register: policy
      no_log: true

    - name: Create the policy's folder
      ansible.builtin.file:
        path: "{{ policy_folder }}"
        state: directory
        mode: "755"

    - name: Write the policy
      ansible.builtin.copy:
        dest: "{{ policy_folder }}/policy"
        content: "{{ policy.content | b64decode }}"
        mode: "644"
      no_log: true
