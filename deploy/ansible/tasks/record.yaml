- name: Write the record
  ansible.builtin.copy:
    dest: /opt/hyps/machine.json
    content: "{{ machine.record | combine({'certificates': certificates_digest}) | to_nice_json }}\n"
    mode: "600"
