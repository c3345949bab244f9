- name: Run compose
  ansible.builtin.shell:
    chdir: /opt/hyps
    cmd: |
      set -e
      running() { docker ps --quiet --filter label=com.docker.compose.project=hyps; }
      before=$(running)
      {{ compose }} up --detach {{ compose_options }} >&2
      [ "$(running)" = "$before" ] || echo changed
  register: composed
  changed_when: composed.stdout == 'changed'
