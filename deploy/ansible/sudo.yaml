# Tells cluster.sh on which machines sudo needs a password that is missing or wrong. It changes nothing.
# With -k, sudo ignores a password that it has cached, which could expire during the build.
- name: Try sudo
  hosts: hyps
  gather_facts: false
  ignore_unreachable: true
  check_mode: false
  tasks:
    - name: Try without a password
      ansible.builtin.raw: env LC_ALL=C sudo -k -n true
      become: false
      register: without_password
      changed_when: false
      failed_when: false

    - name: Try with the password
      ansible.builtin.raw: "true"
      become: true
      become_flags: -k -H -S -n
      register: asked
      changed_when: false
      ignore_errors: true
      when: "'password is required' in without_password.stdout | default('') ~ without_password.stderr | default('')"

    - name: Note the outcome
      ansible.builtin.set_fact:
        is_locked: "{{ asked is failed or asked is unreachable }}"

    - name: Tell cluster.sh
      ansible.builtin.copy:
        dest: "{{ hyps_output }}/locked"
        content: "{{ groups.hyps | map('extract', hostvars) | selectattr('is_locked') | map(attribute='inventory_hostname') | join(', ') }}"
        mode: "600"
      delegate_to: localhost
      become: false
      run_once: true
