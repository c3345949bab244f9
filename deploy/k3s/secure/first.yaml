apiVersion: apps/v1
kind: StatefulSet
metadata: {name: first, namespace: hyps}
spec:
  template:
    spec:
      containers:
        - name: broker
          command: [mosquitto, -c, /etc/hyps/certs/mosquitto.conf]
          ports: [{containerPort: 8883}]
          env:
            - {name: HYPS_HEALTH_CERTIFICATE, value: /etc/hyps/health/health.crt}
            - {name: HYPS_HEALTH_PORT, value: "8883"}
          livenessProbe: {exec: {command: [hyps-health]}}
          volumeMounts: [{name: broker, mountPath: /etc/hyps/certs}, {name: health, mountPath: /etc/hyps/health}, {name: scratch, mountPath: /tmp}]
        - name: hub
          env:
            - {name: HYPS_BROKER_CERTIFICATE, value: /etc/hyps/certs/hub.crt}
            - {name: HYPS_HEALTH_CERTIFICATE, value: /etc/hyps/health/health.crt}
            - {name: HYPS_HEALTH_PORT, value: "8883"}
          readinessProbe: {exec: {command: [hyps-health, hub, hub]}}
          livenessProbe: {exec: {command: [sh, -c, "! hyps-health || hyps-health hub hub"]}}
          volumeMounts: [{name: hub, mountPath: /etc/hyps/certs}, {name: health, mountPath: /etc/hyps/health}]
        - name: manager
          env:
            - {name: HYPS_BROKER_CERTIFICATE, value: /etc/hyps/certs/manager.crt}
            - {name: HYPS_HEALTH_CERTIFICATE, value: /etc/hyps/health/health.crt}
            - {name: HYPS_HEALTH_PORT, value: "8883"}
          readinessProbe: {exec: {command: [hyps-health, manager, manager]}}
          livenessProbe: {exec: {command: [sh, -c, "! hyps-health || hyps-health manager manager"]}}
          volumeMounts: [{name: manager, mountPath: /etc/hyps/certs}, {name: health, mountPath: /etc/hyps/health}]
        - name: voter
          env:
            - {name: HYPS_BROKER_CERTIFICATE, value: /etc/hyps/certs/voter.crt}
            - {name: HYPS_HEALTH_CERTIFICATE, value: /etc/hyps/health/health.crt}
            - {name: HYPS_HEALTH_PORT, value: "8883"}
          readinessProbe: {exec: {command: [hyps-health, voter, voter]}}
          livenessProbe: {exec: {command: [sh, -c, "! hyps-health || hyps-health voter voter"]}}
          volumeMounts: [{name: voter, mountPath: /etc/hyps/certs}, {name: health, mountPath: /etc/hyps/health}, {name: scratch, mountPath: /tmp}]
        - name: gateway
          env:
            - {name: HYPS_BROKER_CERTIFICATE, value: /etc/hyps/certs/gateway.crt}
            - {name: HYPS_HTTP_CERTIFICATE, value: /etc/hyps/certs/broker.crt}
          readinessProbe: {httpGet: {scheme: HTTPS}}
          livenessProbe: {httpGet: {scheme: HTTPS}}
          volumeMounts: [{name: gateway, mountPath: /etc/hyps/certs}]
      volumes:
        - name: broker
          secret:
            secretName: broker
            defaultMode: 0440
            items:
              - {key: mosquitto.conf, path: mosquitto.conf}
              - {key: acl, path: acl}
              - {key: passwords, path: passwords}
              - {key: revoked.crl, path: revoked.crl}
              - {key: ca.crt, path: ca.crt}
              - {key: broker.crt, path: broker/broker.crt}
              - {key: broker.key, path: broker/broker.key}
        - {name: hub, secret: {secretName: hub, defaultMode: 0440}}
        - {name: manager, secret: {secretName: manager, defaultMode: 0440}}
        - {name: voter, secret: {secretName: voter, defaultMode: 0440}}
        - {name: gateway, secret: {secretName: gateway, defaultMode: 0440}}
        - {name: health, secret: {secretName: health, defaultMode: 0440}}
