# Installs, extends or upgrades the cluster. README.md lists the variables.
- name: Check the machines
  ansible.builtin.import_playbook: check.yaml

- name: Prepare all machines
  hosts: hyps
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Look for the image or package on this PC
      ansible.builtin.stat:
        path: "{{ machine.artifact }}"
        checksum_algorithm: sha256
        follow: true
      delegate_to: localhost
      become: false
      register: artifact

    - name: Report a missing file
      ansible.builtin.fail:
        msg: >-
          {{ machine.artifact }} does not exist. Pass --image, --package=FILE or --build,
          or create it with deploy/package.sh. Nothing was changed.
      when: not artifact.stat.exists and (machine.package or machine.artifact is search('^/|[.]tar([.]gz)?$'))

    - name: Install Debian's packages
      ansible.builtin.command:
        cmd: >-
          sh -ec 'apt-get update --quiet=2;
          apt-get install --yes --quiet=2 --no-install-recommends -o DPkg::Lock::Timeout=300
          {{ machine.missing_packages | join(' ') }}'
      environment:
        DEBIAN_FRONTEND: noninteractive
      changed_when: true
      when: machine.missing_packages | length > 0

    - name: Create the folder
      ansible.builtin.file:
        path: /opt/hyps
        state: directory
        mode: "755"

    - name: Prepare Docker and the image
      ansible.builtin.include_tasks: tasks/prepare_containers.yaml
      when: not machine.package

    - name: Prepare the package
      ansible.builtin.include_tasks: tasks/prepare_package.yaml
      when: machine.package

- name: Dissolve any control nodes without certificates, so that they can join again
  hosts: hyps
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Move all data to the first machine
      ansible.builtin.include_tasks: tasks/dissolve.yaml
      when: machine.has_open_secrets

- name: Upgrade any outdated machines together
  hosts: hyps
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    # The package's programs are not installed yet, so apply_package.yaml does this.
    - name: Update the authority
      ansible.builtin.include_tasks: tasks/authority.yaml
      when: machine.first and not machine.package

    - name: Replace the containers
      ansible.builtin.include_tasks: tasks/upgrade_containers.yaml
      when: is_outdated and not machine.package

    - name: Replace the package
      ansible.builtin.include_tasks: tasks/upgrade_package.yaml
      when: is_outdated and machine.package

- name: Apply the changes to one machine at a time
  hosts: hyps
  gather_facts: false
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Apply the containers
      ansible.builtin.include_tasks: tasks/apply_containers.yaml
      when: not machine.package

    - name: Apply the package
      ansible.builtin.include_tasks: tasks/apply_package.yaml
      when: machine.package

    - name: Apply the floating address
      ansible.builtin.include_tasks: tasks/{{ '' if machine.control and machine.floating_address else 'no_' }}floating_address.yaml

- name: Finish
  hosts: hyps[0]
  gather_facts: false
  become: true
  vars:
    models_folder: "{{ '/usr' if machine.package else '/usr/local' }}/share/hyps/models"
  tasks:
    - name: Wait for the floating address
      ansible.builtin.wait_for:
        host: "{{ machine.floating_address }}"
        port: 8883
        timeout: 60
        msg: >-
          No broker responds at {{ machine.floating_address }}. For the reason, run
          `journalctl --unit hyps-floating-address` on the leading control node.
      when: machine.floating_address | length > 0

    - name: List the models
      ansible.builtin.command: hyps get models -o json
      register: deployed
      changed_when: false

    - name: Deploy the example model, and classify an image
      ansible.builtin.command: hyps {{ item }}
      loop:
        - deploy {{ models_folder }}/shapes.onnx
        - infer {{ models_folder }}/images/star.jpg --model shapes
      changed_when: true
      when: (deployed.stdout | from_json).models | length == 0

    - name: Give the operator access
      vars:
        keys: "{{ lookup('env', 'HOME') }}/.hyps/clusters/{{ machine.cluster }}"
      ansible.builtin.import_tasks: tasks/operator.yaml

    - name: Report
      vars:
        reporter: "{{ inventory_hostname }}"
      ansible.builtin.import_tasks: tasks/report.yaml

    - name: Note that the credentials are reported
      ansible.builtin.file:
        path: /opt/hyps/unreported
        state: absent
