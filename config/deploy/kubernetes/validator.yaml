# Four validators. A pod's name ends in its ordinal, validators in the genesis are called v1 to v4: the shell adds one.
# The pods of a StatefulSet are alike, so the first container of each can read all four keys, and takes its own. Where that
# is not wanted, run four StatefulSets of one. The image has this package in /opt/cybermesh (../README.md).
apiVersion: v1
kind: ConfigMap
metadata:
  name: validator
  namespace: cybermesh
data:
  CYBERMESH_DATABASE__URL: postgres://cybermesh@postgres.database.svc:5432/cybermesh
  CYBERMESH_VALIDATOR__WITH__LISTEN: /ip4/0.0.0.0/tcp/7001
  CYBERMESH_VALIDATOR__WITH__PEERS__V1: /dns4/validator-0.validator.cybermesh.svc.cluster.local/tcp/7001
  CYBERMESH_VALIDATOR__WITH__PEERS__V2: /dns4/validator-1.validator.cybermesh.svc.cluster.local/tcp/7001
  CYBERMESH_VALIDATOR__WITH__PEERS__V3: /dns4/validator-2.validator.cybermesh.svc.cluster.local/tcp/7001
  CYBERMESH_VALIDATOR__WITH__PEERS__V4: /dns4/validator-3.validator.cybermesh.svc.cluster.local/tcp/7001
---
apiVersion: v1
kind: Service
metadata:
  name: validator
  namespace: cybermesh
  labels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
spec:
  clusterIP: None
  # Validators find each other before they are ready: the genesis ceremony needs it.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
  ports:
    - { name: consensus, port: 7001, targetPort: consensus, protocol: TCP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: validator
  namespace: cybermesh
  labels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
spec:
  serviceName: validator
  replicas: 4
  # A validator is ready once it has been among a quorum since its start: one after the other none would ever be.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  # A pod counts as back when it has been ready for a while: three of four have to agree meanwhile.
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
  template:
    metadata:
      labels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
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
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
      initContainers:
        - name: key
          image: registry.example.org/cybermesh:0.1.0
          # A key has to be its reader's own and of mode 0600; a Secret cannot be mounted so for a user that is not root.
          command: [/bin/sh, -c]
          args:
            - >-
              umask 077; name=v$(( ${HOSTNAME##*-} + 1 )); mkdir -p /var/lib/cybermesh/keys &&
              install -m 0600 /etc/cybermesh-keys/$name/validator.pem /var/lib/cybermesh/keys/
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/cybermesh }
            - { name: keys, mountPath: /etc/cybermesh-keys, readOnly: true }
      containers:
        - name: validator
          image: registry.example.org/cybermesh:0.1.0
          workingDir: /opt/cybermesh
          terminationMessagePolicy: FallbackToLogsOnError
          command: [/bin/sh, -c]
          args:
            - >-
              name=v$(( ${HOSTNAME##*-} + 1 )); exec node_modules/.bin/node runtime/index.js start config/validator.yaml
              --set node.name=$name --set validator.with.name=$name
          envFrom:
            - configMapRef: { name: cybermesh }
            - configMapRef: { name: validator }
          env:
            - { name: CYBERMESH_NODE__DATADIR, value: /var/lib/cybermesh }
            - name: PGPASSWORD
              valueFrom: { secretKeyRef: { name: database, key: password } }
          ports:
            - { name: consensus, containerPort: 7001, protocol: TCP }
          # The API listens on the loopback only: the probes ask from inside.
          startupProbe:
            exec:
              {
                command:
                  [
                    node_modules/.bin/node,
                    config/deploy/probe.js,
                    "http://127.0.0.1:9442/api/v1/health",
                  ],
              }
            periodSeconds: 2
            timeoutSeconds: 5
            # An upgrade converts the chain before the API listens, at a minute per million detections. A kill would undo that work.
            failureThreshold: 1800
          livenessProbe:
            exec:
              {
                command:
                  [
                    node_modules/.bin/node,
                    config/deploy/probe.js,
                    "http://127.0.0.1:9442/api/v1/health",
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
                    "http://127.0.0.1:9442/api/v1/ready",
                  ],
              }
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/cybermesh }
            - { name: genesis, mountPath: /etc/cybermesh, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: { sizeLimit: 64Mi } }
        - { name: genesis, configMap: { name: cybermesh-genesis } }
        - name: keys
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  { name: validator-v1, items: [{ key: validator.pem, path: v1/validator.pem }] }
              - secret:
                  { name: validator-v2, items: [{ key: validator.pem, path: v2/validator.pem }] }
              - secret:
                  { name: validator-v3, items: [{ key: validator.pem, path: v3/validator.pem }] }
              - secret:
                  { name: validator-v4, items: [{ key: validator.pem, path: v4/validator.pem }] }
  volumeClaimTemplates:
    # What the validator has signed lies here. With a new volume it only observes: docs/recovery.md.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOncePod]
        resources: { requests: { storage: 20Gi } }
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
---
# One at a time: with a second one gone, three of four cannot agree.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: validator
  namespace: cybermesh
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: validator
  namespace: cybermesh
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
      ports: [{ port: 7001, protocol: TCP }]
  egress:
    - to:
        - podSelector:
            matchLabels:
              { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: validator }
      ports: [{ port: 7001, protocol: TCP }]
    - to: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kafka } } }]
      ports: [{ port: 9092, protocol: TCP }]
    - to: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: database } } }]
      ports: [{ port: 5432, protocol: TCP }]
    - to: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } } }]
      ports: [{ port: 53, protocol: UDP }, { port: 53, protocol: TCP }]
