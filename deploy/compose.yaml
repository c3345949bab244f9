# This file runs a whole cluster on one machine: the broker, hub, manager, voter, gateway and four workers.
#
#   docker compose -f deploy/compose.yaml up --build --detach
#
# It works with `docker compose` and docker-compose 1.29. deploy/.env.example lists the settings for
# deploy/.env. Services read HYPS_<KEY> environment variables; `hyps-<service> --print-config` lists
# the keys. For several machines, use deploy/cluster.sh, or add them by hand with deploy/compose.worker.yaml.

x-service: &service
  image: ${HYPS_IMAGE:-hyps}
  pull_policy: ${PULL_POLICY:-never} # The mosquitto service starts first and builds the shared image.
  restart: unless-stopped
  cpu_shares: 32768 # On a busy machine, coordination runs first, then video decoding, and then inference.
  # Containers have no capabilities, write only to volumes and /tmp, and use the engine's default seccomp profile.
  # /tmp is in memory, so services that need large temporary files have TMPDIR on a volume.
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [broker_password]
  logging: &logging
    driver: json-file # The engine's default, such as journald, may reject these options.
    options: {max-size: 10m, max-file: "3"}

x-environment: &environment
  BROKER_BIND: ${BROKER_BIND:-127.0.0.1}
  HYPS_BROKER: mosquitto:1883
  HYPS_BROKER_HOST: mosquitto
  HYPS_BROKER_USERNAME: ${BROKER_USERNAME:-}
  HYPS_BROKER_PASSWORD_FILE: /run/secrets/broker_password
  HYPS_LOG_LEVEL: ${HYPS_LOG_LEVEL:-info}
  HYPS_LOG_FORMAT: ${HYPS_LOG_FORMAT:-text}
  HYPS_DASHBOARD_ORIGINS: ${DASHBOARD_ORIGINS:-}
  TZ: ${TZ:-UTC}

# With AVAHI_FOLDER=/run/avahi-daemon, cameras, bridges and a parent cluster can have names that end in .local.
# That is not the default, because not every engine may mount this folder.
x-avahi: &avahi ${AVAHI_FOLDER:-/dev/null}:/run/avahi-daemon:ro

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
  command: ["hyps-worker"]
  volumes: ["/var/lib/hyps/cache"]
  mem_limit: ${WORKER_MEM_LIMIT:-512m}
  cpus: ${WORKER_CPUS:-1.0}
  cpu_shares: 1024
  depends_on:
    mosquitto: {condition: service_healthy}
    hub: {condition: service_healthy}

services:
  mosquitto:
    <<: *service
    build:
      context: ..
      dockerfile: docker/Dockerfile
      args: {DEBIAN: "${DEBIAN:-trixie}", FFMPEG: "${FFMPEG:-no}"}
    command: ["hyps-start", "mosquitto", "-c", "${BROKER_SETTINGS:-/etc/hyps/mosquitto.conf}"]
    environment: *environment
    mem_limit: ${BROKER_MEM_LIMIT:-512m}
    volumes: ["broker:/var/lib/hyps/broker", *avahi]
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${BROKER_PORT:-1883}:1883"
      - "${BROKER_BIND:-127.0.0.1}:${PAGE_PORT:-8080}:8080"
    healthcheck:
      <<: *frequent-health
      test: ["CMD", "hyps-health"]

  hub:
    <<: *service
    command: ["hyps-start", "hyps-hub"]
    environment:
      <<: *environment
      HYPS_ID: hub
      TMPDIR: /var/lib/hyps/hub
      HYPS_SHOW_PICTURES: ${SHOW_PICTURES:-false}
      HYPS_STORE_EVENT_PICTURES: ${STORE_EVENT_PICTURES:-false}
      HYPS_HOME_ASSISTANT: ${HOME_ASSISTANT:-}
      HYPS_HOME_ASSISTANT_LABELS: ${HOME_ASSISTANT_LABELS:-}
      HYPS_METRICS_ADDRESS: 0.0.0.0
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${METRICS_PORT:-9184}:9184"
    mem_limit: ${HUB_MEM_LIMIT:-1g}
    volumes: ["hub:/var/lib/hyps/hub"]
    depends_on:
      mosquitto: {condition: service_healthy}
    healthcheck:
      <<: *frequent-health
      test: ["CMD", "hyps-health", "hub", "hub"]

  manager:
    <<: *service
    command: ["hyps-manager"]
    environment:
      <<: *environment
      HYPS_ID: manager
      TMPDIR: /var/lib/hyps/cache
      # These settings make the cluster a worker of a parent cluster (deploy/clusters.md).
      HYPS_PARENT_HOST: ${PARENT_HOST:-}
      HYPS_PARENT_PORT: ${PARENT_PORT:-1883}
      HYPS_PARENT_ID: ${PARENT_ID:-}
    mem_limit: ${MANAGER_MEM_LIMIT:-2g}
    volumes: ["/var/lib/hyps/cache", *avahi]
    depends_on:
      mosquitto: {condition: service_healthy}
      hub: {condition: service_healthy}
    healthcheck:
      <<: *health
      test: ["CMD", "hyps-health", "manager", "manager"]

  voter:
    <<: *service
    command: ["hyps-voter"]
    environment:
      <<: *environment
      HYPS_ID: voter
    mem_limit: ${VOTER_MEM_LIMIT:-1g}
    depends_on:
      mosquitto: {condition: service_healthy}
    healthcheck:
      <<: *health
      test: ["CMD", "hyps-health", "voter", "voter"]

  gateway:
    <<: *service
    command: ["hyps-start", "hyps-gateway"]
    environment:
      <<: *environment
      HYPS_ID: gateway
      TMPDIR: /var/lib/hyps/cache
      HYPS_HTTP_ADDRESS: 0.0.0.0
      HYPS_DETECTOR: ${DETECTOR:-}
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${HTTP_PORT:-32168}:32168"
    mem_limit: ${GATEWAY_MEM_LIMIT:-1g}
    volumes: ["/var/lib/hyps/cache", *avahi]  # Models from the dashboard would otherwise pass through memory.
    cpu_shares: 8192
    depends_on:
      mosquitto: {condition: service_healthy}
    healthcheck:
      <<: *health
      test: ["CMD", "hyps-health", "gateway", "gateway"]

  worker1:
    <<: *worker
    environment: &worker-environment
      <<: *environment
      HYPS_ID: worker1
      TMPDIR: /var/lib/hyps/cache
      # Workers in the safe zone may see images and results.
      HYPS_ZONE: safe
      HYPS_MEMORY: ${WORKER_MEMORY:-0}
    healthcheck: &worker-health
      <<: *health
      test: ["CMD-SHELL", "hyps-health worker $$HYPS_ID"]

  worker2:
    <<: *worker
    environment: {<<: *worker-environment, HYPS_ID: worker2, HYPS_ZONE: safe}
    healthcheck: *worker-health

  worker3:
    <<: *worker
    environment: {<<: *worker-environment, HYPS_ID: worker3, HYPS_ZONE: "${WORKER_ZONE:-safe}"}
    healthcheck: *worker-health

  worker4:
    <<: *worker
    environment: {<<: *worker-environment, HYPS_ID: worker4, HYPS_ZONE: "${WORKER_ZONE:-safe}"}
    healthcheck: *worker-health

  # Prometheus and Grafana start only with `--profile metrics` (deploy/grafana/README.md).
  prometheus:
    image: prom/prometheus:v2.53.3
    profiles: [metrics]
    restart: unless-stopped
    logging: *logging
    command: ["--config.file=/etc/hyps/prometheus.yaml", "--storage.tsdb.path=/prometheus"]
    mem_limit: 512m
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${PROMETHEUS_PORT:-9090}:9090"
    volumes: ["./grafana:/etc/hyps:ro", "prometheus:/prometheus"]

  grafana:
    image: grafana/grafana:11.6.0
    profiles: [metrics]
    restart: unless-stopped
    logging: *logging
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"  # Viewing requires no login.
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:-admin}
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/hyps/dashboard.json
    mem_limit: 512m
    ports:
      - "${BROKER_BIND:-127.0.0.1}:${GRAFANA_PORT:-3000}:3000"
    volumes:
      - "./grafana/dashboard.json:/etc/hyps/dashboard.json:ro"
      - "./grafana/provisioning:/etc/grafana/provisioning:ro"

volumes:
  broker:
  hub:
  prometheus:

secrets:
  broker_password:
    file: ${BROKER_PASSWORD_FILE:-./no-password}
