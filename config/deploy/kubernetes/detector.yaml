# The detector: one. A second would find the same and sign it with the same key. It reads nothing until you name its source below;
# a detector on a mirror port is better run by systemd on that host (../systemd).
apiVersion: v1
kind: ConfigMap
metadata:
  name: detector
  namespace: cybermesh
data:
  CYBERMESH_DETECTION__TELEMETRY__CONFIG__SOURCE: "{ kind: none }"
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: detector
  namespace: cybermesh
spec:
  accessModes: [ReadWriteOncePod]
  resources: { requests: { storage: 10Gi } }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: detector
  namespace: cybermesh
  labels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: detector }
spec:
  replicas: 1
  # Never two on one data folder, not even for the moment of an update.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: detector }
  template:
    metadata:
      labels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: detector }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Otherwise each mount opens every file of the volume to the group, keys and all.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        - name: key
          image: registry.example.org/cybermesh:0.1.0
          # The detector reads its key under its data folder, where it has to be its own and of mode 0600.
          command:
            [
              /bin/sh,
              -c,
              "umask 077; mkdir -p /var/lib/cybermesh/keys && install -m 0600 /etc/cybermesh-keys/detector.pem /var/lib/cybermesh/keys/",
            ]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/cybermesh }
            - { name: key, mountPath: /etc/cybermesh-keys, readOnly: true }
      containers:
        - name: detector
          image: registry.example.org/cybermesh:0.1.0
          workingDir: /opt/cybermesh
          terminationMessagePolicy: FallbackToLogsOnError
          command: [node_modules/.bin/node, runtime/index.js, start, config/detector.yaml]
          envFrom:
            - configMapRef: { name: cybermesh }
            - configMapRef: { name: detector }
          env:
            - { name: CYBERMESH_NODE__DATADIR, value: /var/lib/cybermesh }
          # The API listens on the loopback only: the probes ask from inside.
          startupProbe:
            exec:
              {
                command:
                  [
                    node_modules/.bin/node,
                    config/deploy/probe.js,
                    "http://127.0.0.1:9441/api/v1/health",
                  ],
              }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            exec:
              {
                command:
                  [
                    node_modules/.bin/node,
                    config/deploy/probe.js,
                    "http://127.0.0.1:9441/api/v1/health",
                  ],
              }
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 3
          readinessProbe:
            exec:
              {
                command:
                  [
                    node_modules/.bin/node,
                    config/deploy/probe.js,
                    "http://127.0.0.1:9441/api/v1/ready",
                  ],
              }
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 4Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/cybermesh }
            - { name: genesis, mountPath: /etc/cybermesh, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: detector } }
        - { name: tmp, emptyDir: { sizeLimit: 64Mi } }
        - { name: genesis, configMap: { name: cybermesh-genesis } }
        - { name: key, secret: { secretName: detector, defaultMode: 0440 } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: detector
  namespace: cybermesh
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: detector }
  policyTypes: [Ingress, Egress]
  ingress: []
  egress:
    - to: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kafka } } }]
      ports: [{ port: 9092, protocol: TCP }]
    - to: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } } }]
      ports: [{ port: 53, protocol: UDP }, { port: 53, protocol: TCP }]
