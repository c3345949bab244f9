# Run this file on each additional machine to add its workers to an existing cluster.
#
#   BROKER_HOST=192.168.1.10 docker compose -f deploy/compose.worker.yaml up --build --detach
#
# Set BROKER_BIND=0.0.0.0 in the first machine's deploy/.env, so that other machines can reach the broker.
# WORKER_NAME is the prefix of the workers' names and must be unique to each machine.
# Add WORKER_ZONE=safe for your own machines. Without it, the workers see no images and are rarely used.
# Add AVAHI_FOLDER=/run/avahi-daemon if the broker or a camera has a name that ends in .local.

x-worker: &worker
  image: ${HYPS_IMAGE:-hyps}
  pull_policy: ${PULL_POLICY:-never} # worker1 builds the image for both workers.
  restart: unless-stopped
  command: ["hyps-worker"]
  read_only: true
  tmpfs: [/tmp]
  volumes: ["/var/lib/hyps/cache", "${AVAHI_FOLDER:-/dev/null}:/run/avahi-daemon:ro"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [broker_password]
  mem_limit: ${WORKER_MEM_LIMIT:-512m}
  cpus: ${WORKER_CPUS:-1.0}
  logging:
    driver: json-file # The engine's default, such as journald, may reject these options.
    options: {max-size: 10m, max-file: "3"}
  healthcheck: &health
    interval: 10s
    timeout: 5s
    retries: 6
    test: ["CMD-SHELL", "hyps-health worker $$HYPS_ID"]

x-environment: &environment
  HYPS_BROKER_HOST: ${BROKER_HOST:?set BROKER_HOST to the address of the machine that runs the broker}
  HYPS_BROKER_PORT: ${BROKER_PORT:-1883}
  HYPS_BROKER_USERNAME: ${BROKER_USERNAME:-}
  HYPS_BROKER_PASSWORD_FILE: /run/secrets/broker_password
  HYPS_MEMORY: ${WORKER_MEMORY:-0}
  HYPS_ZONE: ${WORKER_ZONE:-open}
  HYPS_LOG_LEVEL: ${HYPS_LOG_LEVEL:-info}
  TMPDIR: /var/lib/hyps/cache # Large temporary files need a disk.
  TZ: ${TZ:-UTC}

services:
  worker1:
    <<: *worker
    build:
      context: ..
      dockerfile: docker/Dockerfile
      args: {DEBIAN: "${DEBIAN:-trixie}", FFMPEG: "${FFMPEG:-no}"}
    environment: {<<: *environment, HYPS_ID: "${WORKER_NAME:-second}-1"}

  worker2:
    <<: *worker
    depends_on: [worker1] # worker1 builds the image.
    environment: {<<: *environment, HYPS_ID: "${WORKER_NAME:-second}-2"}

  # With `--profile cameras`, a machine in the safe zone also reads cameras.
  gateway:
    <<: *worker
    profiles: [cameras]
    depends_on: [worker1]
    command: ["sh", "-c", "[ $$HYPS_ZONE = safe ] && exec hyps-gateway; echo 'A gateway needs WORKER_ZONE=safe.' >&2; exit 1"]
    environment: {<<: *environment, HYPS_ID: "${WORKER_NAME:-second}-gateway", HYPS_HTTP_PORT: 0}
    mem_limit: ${GATEWAY_MEM_LIMIT:-1g}
    cpu_shares: 8192 # Video decoding runs before inference.
    healthcheck:
      <<: *health
      test: ["CMD-SHELL", "hyps-health gateway $$HYPS_ID"]

secrets:
  broker_password:
    file: ${BROKER_PASSWORD_FILE:-./no-password}
