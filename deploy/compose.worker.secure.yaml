# Use with compose.worker.yaml if the broker requires certificates. Run these commands on the first machine,
# replacing `second` with the new machine's WORKER_NAME:
#
#   deploy/secure.sh issue second-1 --as worker && deploy/secure.sh issue second-2 --as worker
#   sudo tar -C deploy/certs -c second-1 second-2 health | ssh pi2 'sudo tar -C hyps/deploy -x --one-top-level=certs'
#
# Then start the workers on the new machine:
#
#   BROKER_HOST=192.168.1.10 docker compose -f deploy/compose.worker.yaml -f deploy/compose.worker.secure.yaml up --build --detach

x-health: &health
  HYPS_HEALTH_CERTIFICATE: /etc/hyps/certs/health/health.crt
  HYPS_HEALTH_PORT: "${PEOPLE_PORT:-8883}"

services:
  worker1:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: "/etc/hyps/certs/${WORKER_NAME:-second}-1/${WORKER_NAME:-second}-1.crt"}
    volumes: ["./certs/${WORKER_NAME:-second}-1:/etc/hyps/certs/${WORKER_NAME:-second}-1:ro", "./certs/health:/etc/hyps/certs/health:ro"]

  worker2:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: "/etc/hyps/certs/${WORKER_NAME:-second}-2/${WORKER_NAME:-second}-2.crt"}
    volumes: ["./certs/${WORKER_NAME:-second}-2:/etc/hyps/certs/${WORKER_NAME:-second}-2:ro", "./certs/health:/etc/hyps/certs/health:ro"]

  # For `--profile cameras`, also run `deploy/secure.sh issue second-gateway --as gateway` and copy that folder.
  gateway:
    environment: {<<: *health, HYPS_BROKER_CERTIFICATE: "/etc/hyps/certs/${WORKER_NAME:-second}-gateway/${WORKER_NAME:-second}-gateway.crt"}
    volumes: ["./certs/${WORKER_NAME:-second}-gateway:/etc/hyps/certs/${WORKER_NAME:-second}-gateway:ro", "./certs/health:/etc/hyps/certs/health:ro"]
