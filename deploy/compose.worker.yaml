# Run this file on each additional machine to add its workers to an existing cluster.
#
#   BROKER_HOST=192.168.1.10 WORKER_NAME=pi2 JOIN_TOKEN=… docker compose -f deploy/compose.worker.yaml up --build --detach
#
# Set BROKER_BIND=0.0.0.0 in the first machine's deploy/.env, so that other machines can reach the broker. There,
# `hyps token create --zone safe` in the container `authority` prints the token, which is needed only once.
# With `--zone open`, the workers see no images and are rarely used.
# WORKER_NAME is the prefix of the workers' names and must be unique to each machine.
# Add AVAHI_FOLDER=/run/avahi-daemon if the broker or a camera has a name that ends in .local.

x-service: &service
  image: ${HYPS_IMAGE:-hyps}
  pull_policy: ${PULL_POLICY:-never} # The setup service starts first and builds the shared image.
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file # The engine's default, such as journald, may reject these options.
    options: {max-size: 10m, max-file: "3"}

x-avahi: &avahi ${AVAHI_FOLDER:-/dev/null}:/run/avahi-daemon:ro

x-worker: &worker
  <<: *service
  restart: unless-stopped
  command: ["hyps-start", "hyps-worker"]
  mem_limit: ${WORKER_MEM_LIMIT:-512m}
  cpus: ${WORKER_CPUS:-1.0}
  depends_on:
    setup: {condition: service_completed_successfully}
  healthcheck: &health
    interval: 10s
    timeout: 5s
    retries: 6
    test: ["CMD-SHELL", "hyps-start hyps-health worker $$HYPS_ID"]

x-environment: &environment
  HYPS_BROKER_HOST: ${BROKER_HOST:?set BROKER_HOST to the address of the machine that runs the broker}
  HYPS_BROKER_PORT: ${PEOPLE_PORT:-8883}
  HYPS_MEMORY: ${WORKER_MEMORY:-0}
  HYPS_ZONE: ${WORKER_ZONE:-} # The default is the token's zone.
  HYPS_LOG_LEVEL: ${HYPS_LOG_LEVEL:-info}
  TMPDIR: /var/lib/hyps/cache # Large temporary files need a disk.
  TZ: ${TZ:-UTC}

services:
  # This container fetches a certificate for each of the others, and ends.
  setup:
    <<: *service
    build:
      context: ..
      dockerfile: docker/Dockerfile
      args: {DEBIAN: "${DEBIAN:-trixie}", FFMPEG: "${FFMPEG:-no}"}
    command:
      - sh
      - -ec
      - |
        hyps-join worker "$$ADDRESS" "$$NAME-1" /keys/worker1 >/dev/null
        zone=$$(hyps-join worker "$$ADDRESS" "$$NAME-2" /keys/worker2)
        if [ "$$zone" = safe ] || [ -e "/etc/hyps/earlier/$$NAME-gateway" ]; then
          hyps-join gateway "$$ADDRESS" "$$NAME" /keys/gateway >/dev/null
        fi
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE]
    environment:
      ADDRESS: ${BROKER_HOST:-}:${JOIN_PORT:-8885}
      NAME: ${WORKER_NAME:-second}
      HYPS_TOKEN: ${JOIN_TOKEN:-}
    volumes:
      - worker1-keys:/keys/worker1
      - worker2-keys:/keys/worker2
      - gateway-keys:/keys/gateway
      - ./certs:/etc/hyps/earlier:ro
      - *avahi

  worker1:
    <<: *worker
    environment: {<<: *environment, HYPS_ID: "${WORKER_NAME:-second}-1"}
    volumes: ["/var/lib/hyps/cache", "worker1-keys:/etc/hyps/certs:ro", *avahi]

  worker2:
    <<: *worker
    environment: {<<: *environment, HYPS_ID: "${WORKER_NAME:-second}-2"}
    volumes: ["/var/lib/hyps/cache", "worker2-keys:/etc/hyps/certs:ro", *avahi]

  # With `--profile cameras`, a machine in the safe zone also reads cameras.
  gateway:
    <<: *worker
    profiles: [cameras]
    command:
      - hyps-start
      - sh
      - -c
      - '[ "$$HYPS_ZONE" = safe ] && exec hyps-gateway; echo "A gateway needs a token for the safe zone." >&2; exit 1'
    environment: {<<: *environment, HYPS_ID: "${WORKER_NAME:-second}-gateway", HYPS_HTTP_PORT: 0}
    volumes: ["/var/lib/hyps/cache", "gateway-keys:/etc/hyps/certs:ro", *avahi]
    mem_limit: ${GATEWAY_MEM_LIMIT:-1g}
    cpu_shares: 8192 # Video decoding runs before inference.
    healthcheck:
      <<: *health
      test: ["CMD-SHELL", "hyps-start hyps-health gateway $$HYPS_ID"]

volumes:
  worker1-keys:
  worker2-keys:
  gateway-keys:
