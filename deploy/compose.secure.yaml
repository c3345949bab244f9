# deploy/secure.sh adds this file to compose.yaml. Every port then uses TLS, and the authority is in deploy/certs.

services:
  setup:
    environment: {SECURE: "true", TLS_PASSWORD_PORT: "${TLS_PASSWORD_PORT:-8884}"}
    volumes:
      - ./certs:/etc/hyps/certs
      - ./certs/hyps-access:/etc/hyps/certs/hyps-access
      - authority:/etc/hyps/earlier
      - policy:/etc/hyps/earlier/hyps-access

  authority:
    volumes: ["./certs:/etc/hyps/certs", "./certs/hyps-access:/etc/hyps/certs/hyps-access"]

  mosquitto:
    ports: ["${BROKER_BIND:-127.0.0.1}:${TLS_PASSWORD_PORT:-8884}:8884"]
    volumes: ["./certs/hyps-access:/etc/hyps/certs/hyps-access:ro"]

  hub:
    environment: {HYPS_USER_JOBS_PER_SECOND: "${USER_JOBS_PER_SECOND:-100}"}
    volumes: ["./certs/hyps-access:/etc/hyps/certs/hyps-access:ro"]
