# keepalived gives up the address when it stops.
- name: Remove the floating address
  ansible.builtin.shell:
    cmd: |
      set -e
      systemctl disable --now hyps-floating-address
      rm -f /etc/systemd/system/hyps-floating-address.service /opt/hyps/floating-address
      systemctl daemon-reload
    removes: /etc/systemd/system/hyps-floating-address.service
