# Use with compose.yaml to serve Frigate's ZeroMQ detector on port 5555 (docs/http.md):
#
#   BROKER_BIND=0.0.0.0 ZMQ_ALLOW=192.168.1.20 docker compose -f deploy/compose.yaml -f deploy/compose.frigate.yaml up --detach
#
# ZeroMQ has no credentials, so the gateway of a closed cluster does not start without ZMQ_ALLOW.

services:
  gateway:
    environment: {HYPS_ZMQ_PORT: "5555", HYPS_ZMQ_ALLOW: "${ZMQ_ALLOW:-}"}
    ports: ["${BROKER_BIND:-127.0.0.1}:5555:5555"]
