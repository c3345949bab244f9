# Use with compose.yaml to require certificates, which deploy/secure.sh creates in deploy/certs. Each service mounts its own.

x-health: &health
  HYPS_BROKER: mqtts://mosquitto:8883
  HYPS_HEALTH_CERTIFICATE: /etc/hyps/certs/health/health.crt
  HYPS_HEALTH_PORT: 8883

services:
  # This container runs only to manage certificates. No other container can read the authority's key.
  authority:
    image: ${HYPS_IMAGE:-hyps}
    profiles: [authority]
    user: "0:0"
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE]
    security_opt: ["no-new-privileges:true"]
    volumes: ["./certs:/etc/hyps/certs"]

  mosquitto:
    environment: {<<: *health, HYPS_BROKER_HOST: 127.0.0.1}
    ports: ["${BROKER_BIND:-127.0.0.1}:${PEOPLE_PORT:-8883}:8883"]
    # An authority from 0.2.0 has no gateway folder for the tmpfs below to cover. The second mount makes
    # Docker create it, and the broker's user cannot enter /root.
    volumes: ["./certs:/etc/hyps/certs:ro", "./certs/gateway:/root/gateway:ro"]
    # These empty mounts hide the clients' private keys from the broker.
    tmpfs: [/etc/hyps/certs/hub, /etc/hyps/certs/manager, /etc/hyps/certs/voter, /etc/hyps/certs/operator, /etc/hyps/certs/gateway,
            /etc/hyps/certs/worker1, /etc/hyps/certs/worker2, /etc/hyps/certs/worker3, /etc/hyps/certs/worker4]

  hub:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: /etc/hyps/certs/hub/hub.crt, HYPS_USER_JOBS_PER_SECOND: "${USER_JOBS_PER_SECOND:-100}"}
    volumes: ["./certs/hub:/etc/hyps/certs/hub:ro", "./certs/health:/etc/hyps/certs/health:ro"]

  manager:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: /etc/hyps/certs/manager/manager.crt}
    volumes: ["./certs/manager:/etc/hyps/certs/manager:ro", "./certs/health:/etc/hyps/certs/health:ro"]

  voter:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: /etc/hyps/certs/voter/voter.crt}
    volumes: ["./certs/voter:/etc/hyps/certs/voter:ro", "./certs/health:/etc/hyps/certs/health:ro"]

  gateway:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: /etc/hyps/certs/gateway/gateway.crt, HYPS_HTTP_CERTIFICATE: /etc/hyps/certs/broker/broker.crt}
    volumes: ["./certs/gateway:/etc/hyps/certs/gateway:ro", "./certs/broker:/etc/hyps/certs/broker:ro", "./certs/health:/etc/hyps/certs/health:ro"]

  worker1:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: /etc/hyps/certs/worker1/worker1.crt}
    volumes: ["./certs/worker1:/etc/hyps/certs/worker1:ro", "./certs/health:/etc/hyps/certs/health:ro"]

  worker2:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: /etc/hyps/certs/worker2/worker2.crt}
    volumes: ["./certs/worker2:/etc/hyps/certs/worker2:ro", "./certs/health:/etc/hyps/certs/health:ro"]

  worker3:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: /etc/hyps/certs/worker3/worker3.crt}
    volumes: ["./certs/worker3:/etc/hyps/certs/worker3:ro", "./certs/health:/etc/hyps/certs/health:ro"]

  worker4:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: /etc/hyps/certs/worker4/worker4.crt}
    volumes: ["./certs/worker4:/etc/hyps/certs/worker4:ro", "./certs/health:/etc/hyps/certs/health:ro"]
