# Two builds may have the same version, so the file's digest decides whether it is installed.
- name: Install the package
  ansible.builtin.shell: |
    set -e
    apt-get install --yes --quiet=2 --no-install-recommends --reinstall -o DPkg::Lock::Timeout=300 \
      -o Dpkg::Options::=--force-confold /opt/hyps/hyps.deb curl ca-certificates
    rm -f /opt/hyps/installed-*
    touch /opt/hyps/installed-{{ artifact.stat.checksum }}
  args:
    creates: /opt/hyps/installed-{{ artifact.stat.checksum }}
  environment:
    DEBIAN_FRONTEND: noninteractive
