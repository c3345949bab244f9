# This file runs a whole cluster on one machine: the broker, hub, manager, voter, gateway and four workers.
#
#   docker compose -f deploy/compose.yaml up --build --detach
#
# It works with `docker compose` and docker-compose 1.29. deploy/.env.example lists the settings for
# deploy/.env. Services read HYPS_<KEY> environment variables; `hyps-<service> --print-config` lists
# the keys. For several machines, use deploy/cluster.sh, or add them by hand with deploy/compose.worker.yaml.
#
# On loopback, the cluster needs no credentials. With any other BROKER_BIND it is closed, and this prints them:
#
#   docker compose -f deploy/compose.yaml exec authority hyps access

x-service: &service
  image: ${HYPS_IMAGE:-hyps}
  pull_policy: ${PULL_POLICY:-never} # The setup service starts first and builds the shared image.
  restart: unless-stopped
  cpu_shares: 32768 # On a busy machine, coordination runs first, then video decoding, and then inference.
  # Containers have no capabilities, write only to volumes and /tmp, and use the engine's default seccomp profile.
  # /tmp is in memory, so services that need large temporary files have TMPDIR on a volume.
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: &logging
    driver: json-file # The engine's default, such as journald, may reject these options.
    options: {max-size: 10m, max-file: "3"}

x-environment: &environment
  # These two decide whether the cluster is closed, so a change replaces every container.
  BROKER_BIND: ${BROKER_BIND:-127.0.0.1}
  CLOSED: ${CLOSED:-}${BROKER_USERNAME:-} # A cluster that had a hand-made password must not open.
  BROKER_SETTINGS: ${BROKER_SETTINGS:-/etc/hyps/mosquitto.conf}
  HYPS_BROKER: mosquitto:1883
  HYPS_BROKER_HOST: mosquitto
  HYPS_LOG_LEVEL: ${HYPS_LOG_LEVEL:-info}
  HYPS_LOG_FORMAT: ${HYPS_LOG_FORMAT:-text}
  HYPS_DASHBOARD_ORIGINS: ${DASHBOARD_ORIGINS:-}
  TZ: ${TZ:-UTC}

# With AVAHI_FOLDER=/run/avahi-daemon, cameras, bridges and a parent cluster can have names that end in .local.
# That is not the default, because not every engine may mount this folder.
x-avahi: &avahi ${AVAHI_FOLDER:-/dev/null}:/run/avahi-daemon:ro

# Backups are in no volume, so that they outlive `down --volumes`.
x-backups: &backups ./backups:/backups

# The health checks run docker/health. Each starts several processes, so only the services that others
# wait for are checked often.
x-health: &health
  interval: 10s
  timeout: 5s
  retries: 6

x-frequent-health: &frequent-health
  interval: 3s
  timeout: 5s
  retries: 20

x-worker: &worker
  <<: *service
  command: ["hyps-start", "hyps-worker"]
  mem_limit: ${WORKER_MEM_LIMIT:-512m}
  cpus: ${WORKER_CPUS:-1.0}
  cpu_shares: 1024
  depends_on:
    mosquitto: {condition: service_healthy}
    hub: {condition: service_healthy}
  healthcheck:
    <<: *health
    test: ["CMD-SHELL", "hyps-start hyps-health worker $$HYPS_ID"]

services:
  # This container creates the certificates, gives each service its own, and ends (docker/README.md).
  setup:
    <<: *service
    build:
      context: ..
      dockerfile: docker/Dockerfile
      args: {DEBIAN: "${DEBIAN:-trixie}", FFMPEG: "${FFMPEG:-no}"}
    command: ["hyps-setup"]
    restart: "no"
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE]
    network_mode: host # It needs this machine's addresses, and listens on none.
    environment:
      <<: *environment
      ACCESS_HOST: ${ACCESS_HOST:-}
      BROKER_PORT: ${BROKER_PORT:-1883}
      PARENT_HOST: ${PARENT_HOST:-}
      PARENT_ID: ${PARENT_ID:-}
      PARENT_JOIN_PORT: ${PARENT_JOIN_PORT:-8885}
      PARENT_TOKEN: ${PARENT_TOKEN:-}
    volumes:
      - authority:/etc/hyps/certs
      - policy:/etc/hyps/certs/hyps-access
      - broker-keys:/keys/broker
      - hub-keys:/keys/hub
      - manager-keys:/keys/manager
      - voter-keys:/keys/voter
      - gateway-keys:/keys/gateway
      - worker1-keys:/keys/worker1
      - worker2-keys:/keys/worker2
      - worker3-keys:/keys/worker3
      - worker4-keys:/keys/worker4
      - metrics-key:/secrets/metrics
      - grafana-password:/secrets/grafana
      - hub:/var/lib/hyps/hub
      - *backups
      - *avahi

  # This container holds the authority's key. It lets machines join, and runs `hyps access` and `hyps certs`.
  authority:
    <<: *service
    command:
      - sh
      - -c
      - |
        cd /etc/hyps/certs
        [ -e ca.crt ] || { trap exit TERM; sleep infinity & wait; }
        # The log of the first start has the credentials, and what others could read while the cluster was open.
        [ -e announced ] || [ -e secure ] || {
          until hyps get status >/dev/null 2>&1; do sleep 2; done
          hyps access add app && hyps access exposed && touch announced
        } &
        exec hyps token serve --wait
    user: "0:0"
    cap_add: [DAC_OVERRIDE] # In deploy/certs, some folders belong to the user.
    environment: {<<: *environment, HYPS_ACCESS_HTTP_PORT: "${HTTP_PORT:-32168}"}
    mem_limit: 128m
    volumes: ["authority:/etc/hyps/certs", "policy:/etc/hyps/certs/hyps-access"]
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${JOIN_PORT:-8885}:8885"
    depends_on:
      setup: {condition: service_completed_successfully}

  mosquitto:
    <<: *service
    command: ["hyps-start", "sh", "-c", "exec mosquitto -c $$BROKER_SETTINGS"]
    environment: *environment
    mem_limit: ${BROKER_MEM_LIMIT:-512m}
    volumes: ["broker:/var/lib/hyps/broker", "broker-keys:/etc/hyps/certs:ro", "policy:/etc/hyps/certs/hyps-access:ro", *avahi]
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${BROKER_PORT:-1883}:1883"
      - "${BROKER_BIND:-127.0.0.1}:${PAGE_PORT:-8080}:8080"
      - "${BROKER_BIND:-127.0.0.1}:${PEOPLE_PORT:-8883}:8883"
    depends_on:
      setup: {condition: service_completed_successfully}
    healthcheck:
      <<: *frequent-health
      test: ["CMD", "hyps-start", "hyps-health"]

  hub:
    <<: *service
    command: ["hyps-start", "hyps-hub"]
    environment:
      <<: *environment
      HYPS_ID: hub
      TMPDIR: /var/lib/hyps/hub
      HYPS_BACKUP_FOLDER: /backups
      HYPS_SHOW_PICTURES: ${SHOW_PICTURES:-false}
      HYPS_STORE_EVENT_PICTURES: ${STORE_EVENT_PICTURES:-false}
      HYPS_HOME_ASSISTANT: ${HOME_ASSISTANT:-}
      HYPS_HOME_ASSISTANT_LABELS: ${HOME_ASSISTANT_LABELS:-}
      HYPS_METRICS_ADDRESS: 0.0.0.0
      HYPS_METRICS_KEY_FILE: /etc/hyps/metrics/key
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${METRICS_PORT:-9184}:9184"
    mem_limit: ${HUB_MEM_LIMIT:-1g}
    volumes: ["hub:/var/lib/hyps/hub", "hub-keys:/etc/hyps/certs:ro", "policy:/etc/hyps/certs/hyps-access:ro", "metrics-key:/etc/hyps/metrics:ro", *backups]
    depends_on:
      mosquitto: {condition: service_healthy}
    healthcheck:
      <<: *frequent-health
      test: ["CMD", "hyps-start", "hyps-health", "hub", "hub"]

  manager:
    <<: *service
    command: ["hyps-start", "hyps-manager"]
    tmpfs: [] # Users run commands here, and a file that they saved in /tmp would vanish.
    environment:
      <<: *environment
      HYPS_ID: manager
      TMPDIR: /var/lib/hyps/cache
      # These settings make the cluster a worker of a parent cluster (deploy/clusters.md).
      HYPS_PARENT_HOST: ${PARENT_HOST:-}
      HYPS_PARENT_PORT: ${PARENT_PORT:-8883}
      HYPS_PARENT_ID: ${PARENT_ID:-}
    mem_limit: ${MANAGER_MEM_LIMIT:-2g}
    volumes: ["/var/lib/hyps/cache", "manager-keys:/etc/hyps/certs:ro", *avahi]
    depends_on:
      mosquitto: {condition: service_healthy}
      hub: {condition: service_healthy}
    healthcheck:
      <<: *health
      test: ["CMD", "hyps-start", "hyps-health", "manager", "manager"]

  voter:
    <<: *service
    command: ["hyps-start", "hyps-voter"]
    environment:
      <<: *environment
      HYPS_ID: voter
    mem_limit: ${VOTER_MEM_LIMIT:-1g}
    volumes: ["voter-keys:/etc/hyps/certs:ro"]
    depends_on:
      mosquitto: {condition: service_healthy}
    healthcheck:
      <<: *health
      test: ["CMD", "hyps-start", "hyps-health", "voter", "voter"]

  gateway:
    <<: *service
    command: ["hyps-start", "hyps-gateway"]
    environment:
      <<: *environment
      HYPS_ID: gateway
      TMPDIR: /var/lib/hyps/cache
      HYPS_HTTP_ADDRESS: 0.0.0.0
      HYPS_HTTP_ALLOW: ${HTTP_ALLOW:-}
      HYPS_DETECTOR: ${DETECTOR:-}
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${HTTP_PORT:-32168}:32168"
    mem_limit: ${GATEWAY_MEM_LIMIT:-1g}
    volumes: ["/var/lib/hyps/cache", "gateway-keys:/etc/hyps/certs:ro", *avahi]  # Models from the dashboard would otherwise pass through memory.
    cpu_shares: 8192
    depends_on:
      mosquitto: {condition: service_healthy}
    healthcheck:
      <<: *health
      test: ["CMD", "hyps-start", "hyps-health", "gateway", "gateway"]

  worker1:
    <<: *worker
    environment: &worker-environment
      <<: *environment
      HYPS_ID: worker1
      TMPDIR: /var/lib/hyps/cache
      # Workers in the safe zone may see images and results.
      HYPS_ZONE: safe
      HYPS_MEMORY: ${WORKER_MEMORY:-0}
    volumes: ["/var/lib/hyps/cache", "worker1-keys:/etc/hyps/certs:ro"]

  worker2:
    <<: *worker
    environment: {<<: *worker-environment, HYPS_ID: worker2, HYPS_ZONE: safe}
    volumes: ["/var/lib/hyps/cache", "worker2-keys:/etc/hyps/certs:ro"]

  worker3:
    <<: *worker
    environment: {<<: *worker-environment, HYPS_ID: worker3, HYPS_ZONE: "${WORKER_ZONE:-safe}"}
    volumes: ["/var/lib/hyps/cache", "worker3-keys:/etc/hyps/certs:ro"]

  worker4:
    <<: *worker
    environment: {<<: *worker-environment, HYPS_ID: worker4, HYPS_ZONE: "${WORKER_ZONE:-safe}"}
    volumes: ["/var/lib/hyps/cache", "worker4-keys:/etc/hyps/certs:ro"]

  # Prometheus and Grafana start only with `--profile metrics` (deploy/grafana/README.md).
  prometheus:
    image: prom/prometheus:v2.53.3
    profiles: [metrics]
    restart: unless-stopped
    logging: *logging
    command: ["--config.file=/etc/hyps/prometheus.yaml", "--storage.tsdb.path=/prometheus"]
    mem_limit: 512m
    ports:
      - "127.0.0.1:${PROMETHEUS_PORT:-9090}:9090" # It has no login.
    volumes:
      - "./grafana/prometheus.yaml:/etc/hyps/prometheus.yaml:ro"
      - "./grafana/alerts.yaml:/etc/hyps/alerts.yaml:ro"
      - "metrics-key:/etc/hyps/metrics:ro"
      - "prometheus:/prometheus"
    depends_on:
      setup: {condition: service_completed_successfully}

  grafana:
    image: grafana/grafana:11.6.0
    profiles: [metrics]
    restart: unless-stopped
    logging: *logging
    # Viewing needs no login only on loopback. Copies of an earlier .env.example set the password to `admin`.
    entrypoint:
      - sh
      - -ec
      - |
        [ "$$BROKER_BIND$$CLOSED" != 127.0.0.1 ] || export GF_AUTH_ANONYMOUS_ENABLED=true
        [ "$$PASSWORD" != admin ] || PASSWORD=$$(cat /secret/password)
        GF_SECURITY_ADMIN_PASSWORD=$$PASSWORD exec /run.sh
    environment:
      BROKER_BIND: ${BROKER_BIND:-127.0.0.1}
      CLOSED: ${CLOSED:-}
      PASSWORD: ${GRAFANA_PASSWORD:-admin}
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/hyps/dashboard.json
    mem_limit: 512m
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${GRAFANA_PORT:-3000}:3000"
    volumes:
      - "./grafana/dashboard.json:/etc/hyps/dashboard.json:ro"
      - "./grafana/provisioning:/etc/grafana/provisioning:ro"
      - "grafana-password:/secret:ro"
    depends_on:
      setup: {condition: service_completed_successfully}

volumes:
  broker:
  hub:
  prometheus:
  authority:
  policy:
  broker-keys:
  hub-keys:
  manager-keys:
  voter-keys:
  gateway-keys:
  worker1-keys:
  worker2-keys:
  worker3-keys:
  worker4-keys:
  metrics-key:
  grafana-password:
