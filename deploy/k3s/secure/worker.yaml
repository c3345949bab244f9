apiVersion: apps/v1
kind: DaemonSet
metadata: {name: worker, namespace: hyps}
spec:
  template:
    spec:
      containers:
        - name: worker
          env:
            - name: HYPS_ID
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: HYPS_BROKER_CERTIFICATE, value: /etc/hyps/certs/$(HYPS_ID).crt}
            - {name: HYPS_HEALTH_CERTIFICATE, value: /etc/hyps/health/health.crt}
            - {name: HYPS_HEALTH_PORT, value: "8883"}
          readinessProbe: {exec: {command: [sh, -c, 'hyps-health worker "$HYPS_ID"']}}
          livenessProbe: {exec: {command: [sh, -c, '! hyps-health || hyps-health worker "$HYPS_ID"']}}
          volumeMounts:
            - {name: own, mountPath: /etc/hyps/certs, subPathExpr: $(HYPS_ID), readOnly: true}
            - {name: health, mountPath: /etc/hyps/health}
      volumes:
        - {name: own, hostPath: {path: /etc/hyps/certs}} # The worker's certificate folder must be copied to its node.
        - {name: health, secret: {secretName: health, defaultMode: 0440}}
