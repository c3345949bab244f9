# Stops hyps on the machines. With hyps_delete_data, it also deletes their data, settings and certificates,
# but no backup and no file or volume that the user has added.
- name: Stop the machines
  hosts: hyps
  gather_facts: false
  vars:
    deletes: "{{ hyps_delete_data | default(false) | bool }}"
  tasks:
    - name: Probe the machines
      ansible.builtin.import_tasks: tasks/probe.yaml

    - name: Report a machine that cannot be stopped
      ansible.builtin.fail:
        msg: "{{ inventory_hostname }} {{ probe.error }}"
      when: probe.error is defined

    - name: Stop hyps
      become: true
      when: probe.record | length > 0
      block:
        - name: Give up the floating address
          ansible.builtin.import_tasks: tasks/no_floating_address.yaml

        - name: Remove the containers
          ansible.builtin.command:
            cmd: "{{ probe.compose }} down --remove-orphans"
            chdir: /opt/hyps
          changed_when: true
          when: not probe.record.package

        # Releases before 0.5.0 did not install this service.
        - name: Remove the service that copies the host's files
          ansible.builtin.shell:
            cmd: systemctl disable --now hyps-host-files && rm /etc/systemd/system/hyps-host-files.service
            removes: /etc/systemd/system/hyps-host-files.service

        # Releases before 0.8.0 wrote them into the store's folder, which tasks/dissolve.yaml or a restore may have moved.
        - name: Move the backups out of the hub's volume
          ansible.builtin.shell: |
            set -e
            [ -n "$(docker volume ls --quiet --filter 'name=^hyps_hub$')" ] || exit 0
            cd "$(docker volume inspect --format '{% raw %}{{.Mountpoint}}{% endraw %}' hyps_hub)"
            for backups in backups old-*/backups ../_data-before/backups; do
              [ -d "$backups" ] || continue
              mkdir -p /var/backups
              kept=$(mktemp -d /var/backups/hyps-XXXXXX)
              mv "$backups" "$kept"
              echo "$kept/backups"
            done
          register: moved
          changed_when: moved.stdout != ''
          when: deletes and not probe.record.package

        - name: Say where they are
          ansible.builtin.debug:
            msg: "The hub's backups are now in {{ moved.stdout_lines | join(', ') }}"
          changed_when: true
          when: moved is changed

        # Volumes of services that the machine no longer runs are not in its compose file.
        - name: Delete the volumes and the images
          ansible.builtin.shell: |
            set -e
            for volume in $(docker volume ls --quiet --filter label=com.docker.compose.project=hyps); do
              case ${volume#hyps_} in broker | hub | manager | gateway | worker) docker volume rm "$volume" ;; esac
            done
            . /opt/hyps/.env
            docker image rm --force "$IMAGE"
            rm -f /usr/local/bin/hyps
          changed_when: true
          when: deletes and not probe.record.package

        - name: Stop the package's services
          ansible.builtin.command: "{{ 'apt-get purge --yes --quiet=2 hyps' if deletes else 'hyps leave' }}"
          changed_when: true
          when: probe.record.package

        - name: Delete the SSH user's certificate
          ansible.builtin.shell: rm -f ~/.hyps/certs/operator.crt ~/.hyps/certs/operator.key
          become: false
          changed_when: true
          when: deletes and probe.record.package

        - name: Delete the settings and the certificates
          ansible.builtin.shell:
            chdir: /opt/hyps
            cmd: |
              set -e
              rm -rf /etc/hyps/certs .env authority.tar certs compose.yaml copy-host-files etc hyps-access hyps.deb \
                image.tar installed-* machine.json unreported
              rmdir --ignore-fail-on-non-empty /opt/hyps
          changed_when: true
          when: deletes
