# This overlay makes the broker in ../hyps.yaml require certificates. Each container gets only the secrets that it needs, and each
# worker reads its key from its own node. Install `hyps` on the first node, from a package or from source, and run:
#
#   sudo hyps certs init --broker-settings deploy/mosquitto.conf
#   sudo hyps certs issue health --as guest
#   for node in $(kubectl get nodes -o name); do sudo hyps certs issue "${node#node/}" --as worker; done
#   sudo chown -R 10001 /etc/hyps/certs/*/
#   sudo tar -C /etc/hyps/certs -c pi2 | ssh pi2 'sudo tar -C /etc/hyps -x --one-top-level=certs'     # Repeat for each other node.
#   sudo kubectl kustomize --load-restrictor LoadRestrictionsNone deploy/k3s/secure | sudo kubectl apply -f -
#
# Afterwards, `hyps` connects to mqtts://NODE:8883 and authenticates with its certificate (docs/security.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../hyps.yaml]
patches: [{path: first.yaml}, {path: worker.yaml}, {path: service.yaml}]
generatorOptions: {disableNameSuffixHash: true}
secretGenerator:
  - name: broker
    namespace: hyps
    files:
      - /etc/hyps/certs/mosquitto.conf
      - /etc/hyps/certs/acl
      - /etc/hyps/certs/passwords
      - /etc/hyps/certs/revoked.crl
      - /etc/hyps/certs/ca.crt
      - /etc/hyps/certs/broker/broker.crt
      - /etc/hyps/certs/broker/broker.key
  - name: hub
    namespace: hyps
    files: [/etc/hyps/certs/hub/ca.crt, /etc/hyps/certs/hub/hub.crt, /etc/hyps/certs/hub/hub-pulse.crt, /etc/hyps/certs/hub/hub-seat.crt, /etc/hyps/certs/hub/hub-inputs.crt, /etc/hyps/certs/hub/hub.key]
  - name: manager
    namespace: hyps
    files: [/etc/hyps/certs/manager/ca.crt, /etc/hyps/certs/manager/manager.crt, /etc/hyps/certs/manager/manager.key]
  - name: voter
    namespace: hyps
    files: [/etc/hyps/certs/voter/ca.crt, /etc/hyps/certs/voter/voter.crt, /etc/hyps/certs/voter/voter.key]
  - name: gateway
    namespace: hyps
    files:
      - /etc/hyps/certs/gateway/ca.crt
      - /etc/hyps/certs/gateway/gateway.crt
      - /etc/hyps/certs/gateway/gateway.key
      - /etc/hyps/certs/gateway/gateway-guest.crt
      - /etc/hyps/certs/gateway/gateway-guest.key
      - /etc/hyps/certs/gateway/gateway-operator.crt
      - /etc/hyps/certs/gateway/gateway-operator.key
      - /etc/hyps/certs/broker/broker.crt
      - /etc/hyps/certs/broker/broker.key
  - name: health
    namespace: hyps
    files: [/etc/hyps/certs/health/ca.crt, /etc/hyps/certs/health/health.crt, /etc/hyps/certs/health/health.key]
