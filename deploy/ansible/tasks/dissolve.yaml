# Turns three open control nodes into a single hub on the first machine. A run that fails can be repeated.
# It precedes the upgrade, because the new programs serve an open cluster only on loopback.
- name: Make the first machine the only hub
  when: machine.first and machine.dissolves
  environment:
    HYPS_BROKER: 127.0.0.1:{{ machine.port }}
  block:
    - name: Check that the three control nodes form one cluster
      ansible.builtin.command:
        cmd: python3 - {{ machine.name }} redundant
        stdin: "{{ lookup('file', 'wait.py') }}"
      changed_when: false
      when: probe.record.closing is not defined and probe.record.securing is not defined

    - name: Record that this machine gets the data
      ansible.builtin.copy:
        dest: /opt/hyps/machine.json
        content: "{{ probe.record | combine({'closing': 'begun'}) | to_nice_json }}\n"
        mode: "600"

    - name: Dissolve the package's control nodes
      ansible.builtin.command: hyps init --single
      register: dissolved
      changed_when: dissolved.rc == 0
      failed_when: dissolved.rc != 0 and 'not one of several' not in dissolved.stderr
      when: machine.package

    - name: Dissolve the containers' control nodes
      ansible.builtin.command:
        cmd: docker exec --interactive hyps-hub sh -e
        stdin: |
          cd "$HYPS_DATA_FOLDER"
          [ -e control/standby ] || exit 0
          rm -f control/problem
          echo yes >control/dissolve
          for _ in $(seq 600); do
            [ -e control/standby ] || exit 0
            ! cat control/problem 2>/dev/null || exit 1
            sleep 1
          done
          echo 'The hub has not reacted; see its log.'
          exit 1
      changed_when: true
      when: not machine.package

    - name: Check that it serves alone
      ansible.builtin.command:
        cmd: python3 - {{ machine.name }} single
        stdin: "{{ lookup('file', 'wait.py') }}"
      # An earlier release's run that failed later may have secured the broker already.
      environment:
        HYPS_BROKER: ""
      changed_when: false

    - name: Record that this machine has the data
      ansible.builtin.copy:
        dest: /opt/hyps/machine.json
        content: "{{ probe.record | combine({'closing': 'dissolved'}) | to_nice_json }}\n"
        mode: "600"

# `hyps join` sets the package's store aside itself.
- name: Stop the other control nodes, and set their stores aside
  ansible.builtin.shell:
    chdir: /opt/hyps
    cmd: |
      set -e
      {% if machine.package %}
      hyps leave
      {% else %}
      {{ compose }} stop hub
      {{ compose }} run --rm --no-deps -T hub sh -ec 'cd "$HYPS_DATA_FOLDER"; aside=old-$(date +%s); mkdir "$aside"
        find . -mindepth 1 -maxdepth 1 ! -name "old-*" ! -name lost+found -exec mv {} "$aside" \;' </dev/null
      {% endif %}
  changed_when: true
  when: not machine.first
