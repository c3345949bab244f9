# These manifests run a cluster on k3s (docs/install.md). Services read HYPS_<KEY> environment variables;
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
    - {name: api, port: 32168}
---
# This pod runs the broker, hub, manager, voter and gateway. Only the hub's store and the broker's folder must persist.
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
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: broker
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [mosquitto, -c, /etc/hyps/mosquitto.conf]
          ports: [{containerPort: 1883}, {containerPort: 8080}]
          resources:
            requests: {cpu: 300m, memory: 32Mi} # CPU requests also set the priorities: coordination, then decoding, then inference.
            limits: {cpu: "1", memory: 512Mi} # The memory covers two clients with full queues.
          securityContext: &alone {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          readinessProbe: {tcpSocket: {port: 1883}}
          livenessProbe:
            exec: {command: [mosquitto_pub, -t, hyps/health, -n, -q, "1"]}
            periodSeconds: 30
            timeoutSeconds: 10
          # The broker shares the hub's claim, because an existing StatefulSet cannot get another one.
          volumeMounts: [{name: store, subPath: broker, mountPath: /var/lib/hyps/broker}]
        - name: hub
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-hub]
          env:
            - {name: HYPS_ID, value: hub}
            - {name: HYPS_SHOW_PICTURES, value: "false"}
            - {name: HYPS_STORE_EVENT_PICTURES, value: "false"}
            - {name: HYPS_METRICS_ADDRESS, value: 0.0.0.0} # http://POD:9184/metrics
          resources:
            requests: {cpu: 300m, memory: 128Mi}
            limits: {cpu: "2", memory: 1Gi}
          securityContext: *alone
          readinessProbe:
            exec: {command: [sh, -c, "mosquitto_sub -t hyps/hub/hub/status -C 1 -W 2 | grep -qx online"]}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [sh, -c, "! mosquitto_pub -t hyps/health -n -q 1 || mosquitto_sub -t hyps/hub/hub/status -C 1 -W 2 | grep -qx online"]}
            initialDelaySeconds: 300 # The hub may have to load a large store first.
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts: [{name: store, mountPath: /var/lib/hyps}, {name: scratch, mountPath: /tmp}, {name: scratch, mountPath: /var/tmp}]
        - name: manager
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-manager]
          env:
            - {name: HYPS_ID, value: manager}
          resources:
            requests: {cpu: 150m, memory: 128Mi}
            limits: {cpu: "2", memory: 2Gi}
          securityContext: *alone
          readinessProbe:
            exec: {command: [sh, -c, "mosquitto_sub -t hyps/manager/manager/status -C 1 -W 2 | grep -qx online"]}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [sh, -c, "! mosquitto_pub -t hyps/health -n -q 1 || mosquitto_sub -t hyps/manager/manager/status -C 1 -W 2 | grep -qx online"]}
            initialDelaySeconds: 60
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts: [{name: scratch, mountPath: /var/lib/hyps}, {name: scratch, mountPath: /tmp}, {name: scratch, mountPath: /var/tmp}]
        - name: voter
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-voter]
          env:
            - {name: HYPS_ID, value: voter}
          resources:
            requests: {cpu: 150m, memory: 32Mi}
            limits: {cpu: "1", memory: 1Gi}
          securityContext: *alone
          readinessProbe:
            exec: {command: [sh, -c, "mosquitto_sub -t hyps/voter/voter/status -C 1 -W 2 | grep -qx online"]}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [sh, -c, "! mosquitto_pub -t hyps/health -n -q 1 || mosquitto_sub -t hyps/voter/voter/status -C 1 -W 2 | grep -qx online"]}
            initialDelaySeconds: 60
            periodSeconds: 30
            timeoutSeconds: 10
        - name: gateway
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-gateway]
          ports: [{containerPort: 32168}]
          env:
            - {name: HYPS_HTTP_ADDRESS, value: 0.0.0.0}
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {cpu: "2", memory: 1Gi} # Each camera takes about 100 MB.
          securityContext: *alone
          readinessProbe: {httpGet: {path: /v2/health/ready, port: 32168}, timeoutSeconds: 5}
          livenessProbe:
            httpGet: {path: /v2/health/live, port: 32168}
            initialDelaySeconds: 60
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts: [{name: uploads, mountPath: /var/tmp}] # It holds models from the dashboard.
      volumes: [{name: scratch, emptyDir: {}}, {name: uploads, emptyDir: {}}]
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
      containers:
        - name: worker
          image: hyps
          imagePullPolicy: IfNotPresent
          command: [hyps-worker]
          env:
            - {name: HYPS_BROKER_HOST, value: broker}
            - name: HYPS_ID
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: HYPS_ZONE, value: safe} # An `open` worker sees no images or results. At least one must be `safe`.
          resources:
            requests: {cpu: 30m, memory: 128Mi}
            limits: {cpu: "4", memory: 512Mi} # The worker uses up to 75% of this memory for partitions.
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          readinessProbe:
            exec: {command: [sh, -c, 'mosquitto_sub -h broker -t "hyps/worker/$HYPS_ID/status" -C 1 -W 2 | grep -qx online']}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [sh, -c, '! mosquitto_pub -h broker -t hyps/health -n -q 1 || mosquitto_sub -h broker -t "hyps/worker/$HYPS_ID/status" -C 1 -W 2 | grep -qx online']}
            initialDelaySeconds: 60
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts: [{name: scratch, mountPath: /var/lib/hyps}, {name: scratch, mountPath: /tmp}, {name: scratch, mountPath: /var/tmp}]
      volumes: [{name: scratch, emptyDir: {}}]
