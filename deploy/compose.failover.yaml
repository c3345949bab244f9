# This file runs a cluster with three control nodes and three workers on one machine (docs/failover.md).
#
#   HTTP_PORT=32168-32187 docker compose -f deploy/compose.failover.yaml up --build --detach
#   export HYPS_BROKER=127.0.0.1:1883,127.0.0.1:1884,127.0.0.1:1885
#   hyps chaos kill leader --project deploy
#
# The three gateways share HTTP_PORT, so the range overrides a single port in deploy/.env.
# The cluster needs no credentials, so its ports are always on 127.0.0.1. For a network, use deploy/cluster.sh.

x-service: &service
  image: ${HYPS_IMAGE:-hyps-failover}
  pull_policy: ${PULL_POLICY:-never} # The first broker builds the shared image.
  restart: unless-stopped
  cpu_shares: 32768 # On a busy machine, coordination runs first, then video decoding, and then inference.
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file # The engine's default, such as journald, may reject these options.
    options: {max-size: 10m, max-file: "3"}

x-broker: &broker
  <<: *service
  command: ["mosquitto", "-c", "/etc/hyps/mosquitto.conf"]
  environment: {HYPS_LOOPBACK_ONLY: "true"}
  mem_limit: 512m

x-hub: &hub
  <<: *service
  command: ["hyps-hub"]
  mem_limit: 1g

x-manager: &manager
  <<: *service
  command: ["hyps-manager"]
  tmpfs: [] # Users run commands here, and a file that they saved in /tmp would vanish.
  volumes: ["/var/lib/hyps/cache"]
  mem_limit: 2g

x-voter: &voter
  <<: *service
  command: ["hyps-voter"]
  mem_limit: 1g

x-gateway: &gateway
  <<: *service
  command: ["hyps-gateway"]
  volumes: ["/var/lib/hyps/cache"]
  cpu_shares: 8192
  mem_limit: 1g

x-worker: &worker
  <<: *service
  command: ["hyps-worker"]
  volumes: ["/var/lib/hyps/cache"]
  mem_limit: ${WORKER_MEM_LIMIT:-512m}
  cpus: ${WORKER_CPUS:-1.0}
  cpu_shares: 1024

# Gateways and workers follow the leader.
x-brokers: &brokers
  HYPS_BROKER_HOST: c1-mosquitto
  HYPS_BROKER_FALLBACKS: c2-mosquitto,c3-mosquitto
  TMPDIR: /var/lib/hyps/cache # Large temporary files need a disk.

services:
  c1-mosquitto:
    <<: *broker
    build:
      context: ..
      dockerfile: docker/Dockerfile
      args: {DEBIAN: "${DEBIAN:-trixie}", FFMPEG: "${FFMPEG:-no}", ETCD: "yes"}
    ports: ["127.0.0.1:${C1_PORT:-1883}:1883"]
    volumes: ["c1-broker:/var/lib/hyps/broker"]
  c1-hub:
    <<: *hub
    environment:
      HYPS_BROKER_HOST: c1-mosquitto
      HYPS_LOOPBACK_ONLY: "true"
      TMPDIR: /var/lib/hyps/hub
      HYPS_CONTROL_NAME: c1
      HYPS_CONTROL_ADDRESS: c1-hub
      HYPS_CONTROL_JOIN: ${C1_JOIN:-} # Set it to c2-mosquitto,c3-mosquitto if this node has lost its volume.
    volumes: ["c1:/var/lib/hyps/hub"]
    depends_on: [c1-mosquitto]
  c1-manager: {<<: *manager, environment: {HYPS_BROKER_HOST: c1-mosquitto, TMPDIR: /var/lib/hyps/cache}, depends_on: [c1-mosquitto]}
  c1-voter: {<<: *voter, environment: {HYPS_BROKER_HOST: c1-mosquitto}, depends_on: [c1-mosquitto]}
  c1-gateway:
    <<: *gateway
    environment: {<<: *brokers, HYPS_ID: c1, HYPS_HTTP_ADDRESS: 0.0.0.0, HYPS_LOOPBACK_ONLY: "true"}
    ports: ["127.0.0.1:${HTTP_PORT:-32168-32187}:32168"]
    depends_on: [c1-mosquitto]

  c2-mosquitto:
    <<: *broker
    depends_on: [c1-mosquitto]
    ports: ["127.0.0.1:${C2_PORT:-1884}:1883"]
    volumes: ["c2-broker:/var/lib/hyps/broker"]
  c2-hub:
    <<: *hub
    environment:
      HYPS_BROKER_HOST: c2-mosquitto
      HYPS_LOOPBACK_ONLY: "true"
      TMPDIR: /var/lib/hyps/hub
      HYPS_CONTROL_NAME: c2
      HYPS_CONTROL_ADDRESS: c2-hub
      HYPS_CONTROL_JOIN: c1-mosquitto,c2-mosquitto,c3-mosquitto
    volumes: ["c2:/var/lib/hyps/hub"]
    depends_on: [c2-mosquitto]
  c2-manager: {<<: *manager, environment: {HYPS_BROKER_HOST: c2-mosquitto, TMPDIR: /var/lib/hyps/cache}, depends_on: [c2-mosquitto]}
  c2-voter: {<<: *voter, environment: {HYPS_BROKER_HOST: c2-mosquitto}, depends_on: [c2-mosquitto]}
  c2-gateway:
    <<: *gateway
    environment: {<<: *brokers, HYPS_ID: c2, HYPS_HTTP_ADDRESS: 0.0.0.0, HYPS_LOOPBACK_ONLY: "true"}
    ports: ["127.0.0.1:${HTTP_PORT:-32168-32187}:32168"]
    depends_on: [c2-mosquitto]

  c3-mosquitto:
    <<: *broker
    depends_on: [c1-mosquitto]
    ports: ["127.0.0.1:${C3_PORT:-1885}:1883"]
    volumes: ["c3-broker:/var/lib/hyps/broker"]
  c3-hub:
    <<: *hub
    environment:
      HYPS_BROKER_HOST: c3-mosquitto
      HYPS_LOOPBACK_ONLY: "true"
      TMPDIR: /var/lib/hyps/hub
      HYPS_CONTROL_NAME: c3
      HYPS_CONTROL_ADDRESS: c3-hub
      HYPS_CONTROL_JOIN: c1-mosquitto,c2-mosquitto,c3-mosquitto
    volumes: ["c3:/var/lib/hyps/hub"]
    depends_on: [c3-mosquitto]
  c3-manager: {<<: *manager, environment: {HYPS_BROKER_HOST: c3-mosquitto, TMPDIR: /var/lib/hyps/cache}, depends_on: [c3-mosquitto]}
  c3-voter: {<<: *voter, environment: {HYPS_BROKER_HOST: c3-mosquitto}, depends_on: [c3-mosquitto]}
  c3-gateway:
    <<: *gateway
    environment: {<<: *brokers, HYPS_ID: c3, HYPS_HTTP_ADDRESS: 0.0.0.0, HYPS_LOOPBACK_ONLY: "true"}
    ports: ["127.0.0.1:${HTTP_PORT:-32168-32187}:32168"]
    depends_on: [c3-mosquitto]

  worker1: {<<: *worker, environment: {<<: *brokers, HYPS_ID: worker1, HYPS_ZONE: safe}, depends_on: [c1-mosquitto]}
  worker2: {<<: *worker, environment: {<<: *brokers, HYPS_ID: worker2, HYPS_ZONE: safe}, depends_on: [c1-mosquitto]}
  worker3: {<<: *worker, environment: {<<: *brokers, HYPS_ID: worker3, HYPS_ZONE: safe}, depends_on: [c1-mosquitto]}

volumes:
  c1:
  c1-broker:
  c2:
  c2-broker:
  c3:
  c3-broker:
