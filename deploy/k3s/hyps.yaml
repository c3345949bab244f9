# These manifests run a closed cluster on k3s (docs/install.md). Services read HYPS_<KEY> environment variables;
# docs/configuration.md lists the keys.
#
# A service is ready while its retained status is "online"; its MQTT last will resets the status. Liveness probes also pass
# while the broker is down, because services reconnect automatically.
apiVersion: v1
kind: Namespace
metadata: {name: hyps}
---
# This service exposes MQTT, the dashboard and the HTTP API on every node's address.
apiVersion: v1
kind: Service
metadata: {name: broker, namespace: hyps}
spec:
  type: LoadBalancer
  selector: {app: first}
  publishNotReadyAddresses: true # The broker stays reachable while other containers in its pod are not ready.
  ports:
    - {name: mqtt, port: 1883}
    - {name: page, port: 8080}
    - {name: certificates, port: 8883}
    - {name: tls-passwords, port: 8884} # Only a secure cluster listens here.
    - {name: join, port: 8885}
    - {name: api, port: 32168}
---
# The first pod keeps a valid token in this secret, with which the workers join. It may change nothing else.
apiVersion: v1
kind: Secret
metadata: {name: token, namespace: hyps}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: authority, namespace: hyps}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: authority, namespace: hyps}
rules: [{apiGroups: [""], resources: [secrets], resourceNames: [token], verbs: [patch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: authority, namespace: hyps}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: authority}
subjects: [{kind: ServiceAccount, name: authority, namespace: hyps}]
---
# This pod runs the authority, broker, hub, manager, voter and gateway. They share one claim, because an existing
# StatefulSet cannot get another one. Each mounts only its own folder and its own keys.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: first, namespace: hyps}
spec:
  serviceName: broker
  replicas: 1 # A second hub would only stand by.
  selector:
    matchLabels: {app: first}
  template:
    metadata:
      labels: {app: first}
    spec:
      serviceAccountName: authority
      automountServiceAccountToken: false
      enableServiceLinks: false # The service would set BROKER_PORT.
      securityContext: {runAsNonRoot: true, runAsUser: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      initContainers:
        - name: setup
          image: hyps
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -ec
            - |
              mkdir -p /store/hub /store/broker
              cd /keys && mkdir -p broker hub manager voter gateway
              cd /etc/hyps/certs
              # Earlier releases kept a secure cluster's authority on a node, and its keys in secrets.
              if [ -e /earlier/hub.crt ] && [ ! -e own.env ]; then
                [ -e /earlier/certs.tar ] || { echo 'Import the certificates first; see deploy/k3s/README.md.' >&2; exit 1; }
                tar -x -f /earlier/certs.tar --strip-components=1
                touch secure
              fi
              hyps-setup
              # All workers share one claim, so a new pod can fetch its node's certificate again.
              umask 077
              [ -s workers.claim ] || od -An -N16 -tx1 /dev/urandom | tr -d ' ' >workers.claim
              field() { sed -n "s/.*\"$1\": *\"\([^\"]*\)\".*/\1/p" workers.token; }
              [ -s workers.token ] && hyps token list | grep -qF "$(field id)" ||
                hyps token create --zone safe --hours 876000 -o json >workers.token
              printf '{"stringData": {"token": "%s", "claim": "%s"}}' "$(field token)" "$(cat workers.claim)" |
                curl --silent --show-error --fail --output /dev/null --request PATCH --data @- --cacert /account/ca.crt \
                  --oauth2-bearer "$(cat /account/token)" --header 'Content-Type: application/merge-patch+json' \
                  https://kubernetes.default.svc/api/v1/namespaces/hyps/secrets/token
          env:
            - name: ACCESS_HOST
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - name: SECURE
              valueFrom: {configMapKeyRef: {name: settings, key: secure, optional: true}}
          resources: &small
            requests: {cpu: 10m, memory: 16Mi}
            limits: {cpu: "1", memory: 128Mi}
          securityContext: &alone {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: store, mountPath: /store}
            - &authority {name: store, subPath: authority, mountPath: /etc/hyps/certs}
            - {name: keys, mountPath: /keys}
            - {name: earlier, mountPath: /earlier}
            - {name: account, mountPath: /account}
            - {name: scratch, mountPath: /tmp}
      containers:
        - name: authority
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps, token, serve, --wait]
          ports: [{containerPort: 8885}]
          resources: *small
          securityContext: *alone
          volumeMounts: [*authority, {name: backups, mountPath: /backups}]
        - name: broker
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-start, mosquitto, -c, /etc/hyps/certs/mosquitto.conf]
          ports: [{containerPort: 1883}, {containerPort: 8080}, {containerPort: 8883}, {containerPort: 8884}]
          resources:
            requests: {cpu: 300m, memory: 32Mi} # CPU requests also set the priorities: coordination, then decoding, then inference.
            limits: {cpu: "1", memory: 512Mi} # The memory covers two clients with full queues.
          securityContext: *alone
          readinessProbe: {tcpSocket: {port: 1883}}
          livenessProbe:
            exec: {command: [hyps-start, hyps-health]}
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts:
            - {name: store, subPath: broker, mountPath: /var/lib/hyps/broker}
            - {name: keys, subPath: broker, mountPath: /etc/hyps/certs, readOnly: true}
            - &policy {name: store, subPath: authority/hyps-access, mountPath: /etc/hyps/certs/hyps-access, readOnly: true}
        - name: hub
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-start, hyps-hub]
          env:
            - {name: HYPS_ID, value: hub}
            - {name: HYPS_SHOW_PICTURES, value: "false"}
            - {name: HYPS_STORE_EVENT_PICTURES, value: "false"}
            - {name: HYPS_METRICS_ADDRESS, value: 0.0.0.0} # http://POD:9184/metrics needs a key.
          resources:
            requests: {cpu: 300m, memory: 128Mi}
            limits: {cpu: "2", memory: 1Gi}
          securityContext: *alone
          readinessProbe:
            exec: {command: [hyps-start, hyps-health, hub, hub]}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [hyps-start, sh, -c, "! hyps-health || hyps-health hub hub"]}
            initialDelaySeconds: 300 # The hub may have to load a large store first.
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts:
            - {name: store, subPath: hub, mountPath: /var/lib/hyps/hub}
            - {name: keys, subPath: hub, mountPath: /etc/hyps/certs, readOnly: true}
            - *policy
            - {name: scratch, mountPath: /tmp}
            - {name: scratch, mountPath: /var/tmp}
        - name: manager
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-start, hyps-manager]
          env:
            - {name: HYPS_ID, value: manager}
          resources:
            requests: {cpu: 150m, memory: 128Mi}
            limits: {cpu: "2", memory: 2Gi}
          securityContext: *alone
          readinessProbe:
            exec: {command: [hyps-start, hyps-health, manager, manager]}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [hyps-start, sh, -c, "! hyps-health || hyps-health manager manager"]}
            initialDelaySeconds: 60
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts:
            - {name: scratch, mountPath: /var/lib/hyps}
            - {name: keys, subPath: manager, mountPath: /etc/hyps/certs, readOnly: true}
            - {name: scratch, mountPath: /tmp}
            - {name: scratch, mountPath: /var/tmp}
        - name: voter
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-start, hyps-voter]
          env:
            - {name: HYPS_ID, value: voter}
          resources:
            requests: {cpu: 150m, memory: 32Mi}
            limits: {cpu: "1", memory: 1Gi}
          securityContext: *alone
          readinessProbe:
            exec: {command: [hyps-start, hyps-health, voter, voter]}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [hyps-start, sh, -c, "! hyps-health || hyps-health voter voter"]}
            initialDelaySeconds: 60
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts: [{name: keys, subPath: voter, mountPath: /etc/hyps/certs, readOnly: true}]
        - name: gateway
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-start, hyps-gateway]
          ports: [{containerPort: 32168}]
          env:
            - {name: HYPS_HTTP_ADDRESS, value: 0.0.0.0}
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {cpu: "2", memory: 1Gi} # Each camera takes about 100 MB.
          securityContext: *alone
          readinessProbe:
            exec: {command: [hyps-start, sh, -c, 'curl -fsk http${HYPS_HTTP_CERTIFICATE:+s}://127.0.0.1:32168/v2/health/ready']}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [hyps-start, sh, -c, 'curl -fsk http${HYPS_HTTP_CERTIFICATE:+s}://127.0.0.1:32168/v2/health/live']}
            initialDelaySeconds: 60
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts:
            - {name: keys, subPath: gateway, mountPath: /etc/hyps/certs, readOnly: true}
            - {name: uploads, mountPath: /var/tmp} # It holds models from the dashboard.
      volumes:
        - {name: backups, emptyDir: {}} # A backup waits here for `kubectl cp`.
        - {name: scratch, emptyDir: {}}
        - {name: uploads, emptyDir: {}}
        - {name: keys, emptyDir: {}}
        - name: account
          projected:
            sources: [{serviceAccountToken: {path: token}}, {configMap: {name: kube-root-ca.crt}}]
        - name: earlier
          projected:
            sources:
              - secret: {name: hub, optional: true, items: [{key: hub.crt, path: hub.crt}]}
              - secret: {name: authority, optional: true}
  volumeClaimTemplates:
    - metadata: {name: store}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
# Every node runs one worker, which is named after the node.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: worker, namespace: hyps}
spec:
  selector:
    matchLabels: {app: worker}
  template:
    metadata:
      labels: {app: worker}
    spec:
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      initContainers:
        - name: join
          image: hyps
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -ec
            - |
              until [ -s /token/token ]; do sleep 2; done
              cp /token/claim /keys/hyps-claim
              HYPS_TOKEN=$(cat /token/token) exec hyps-join worker broker:8885 "$HYPS_ID" /keys
          env:
            - name: HYPS_ID
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {cpu: "1", memory: 128Mi}
          securityContext: &alone {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: keys, mountPath: /keys}, {name: token, mountPath: /token}, {name: scratch, mountPath: /tmp}]
      containers:
        - name: worker
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-start, hyps-worker]
          env:
            - {name: HYPS_BROKER_HOST, value: broker}
            - {name: HYPS_BROKER_PORT, value: "8883"}
            - name: HYPS_ID
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: HYPS_ZONE, value: safe} # An `open` worker sees no images or results. At least one must be `safe`.
          resources:
            requests: {cpu: 30m, memory: 128Mi}
            limits: {cpu: "4", memory: 512Mi} # The worker uses up to 75% of this memory for partitions.
          securityContext: *alone
          readinessProbe:
            exec: {command: [hyps-start, sh, -c, 'hyps-health worker "$HYPS_ID"']}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [hyps-start, sh, -c, '! hyps-health || hyps-health worker "$HYPS_ID"']}
            initialDelaySeconds: 60
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts:
            - {name: scratch, mountPath: /var/lib/hyps}
            - {name: keys, mountPath: /etc/hyps/certs, readOnly: true}
            - {name: scratch, mountPath: /tmp}
            - {name: scratch, mountPath: /var/tmp}
      volumes: [{name: scratch, emptyDir: {}}, {name: keys, emptyDir: {}}, {name: token, secret: {secretName: token}}]
