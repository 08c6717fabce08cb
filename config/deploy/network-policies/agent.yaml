# The agent for NetworkPolicies: one for a set of pods, never two. It needs no capability and no node: what it writes
# the network plugin of the cluster enforces. The namespace, its settings and the genesis are those of ../kubernetes; the
# key is the Secret `network-policies` (enforcer.pem), whose public half the genesis lists with role enforcer.
apiVersion: v1
kind: ConfigMap
metadata:
  name: network-policies
  namespace: cybermesh
data:
  # noop shows what would happen; kubernetes does it.
  CYBERMESH_ENFORCER__CONFIG__BACKEND: noop
  CYBERMESH_ENFORCER__CONFIG__KUBERNETES__NAMESPACES: "[web]"
  CYBERMESH_ENFORCER__CONFIG__KUBERNETES__PODLABELS: "{ app.kubernetes.io/component: ingress }"
  # Of pods, services and nodes.
  CYBERMESH_ENFORCER__CONFIG__KUBERNETES__CLUSTERNETWORKS: "[10.244.0.0/16, 10.96.0.0/12]"
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: network-policies
  namespace: cybermesh
spec:
  accessModes: [ReadWriteOncePod]
  resources: { requests: { storage: 1Gi } }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: network-policies
  namespace: cybermesh
  labels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: network-policies }
spec:
  replicas: 1
  # The exceptions of one would be let through by the other.
  strategy: { type: Recreate }
  selector:
    matchLabels:
      { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: network-policies }
  template:
    metadata:
      labels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: network-policies }
    spec:
      serviceAccountName: network-policies
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      # Where it is away policies outlast their time.
      priorityClassName: system-cluster-critical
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
          # A key has to be its reader's own and of mode 0600; a Secret cannot be mounted so for a user that is not root.
          command:
            [
              /bin/sh,
              -c,
              "umask 077; mkdir -p /var/lib/cybermesh/keys && install -m 0600 /etc/cybermesh-keys/enforcer.pem /var/lib/cybermesh/keys/",
            ]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/cybermesh }
            - { name: key, mountPath: /etc/cybermesh-keys, readOnly: true }
      containers:
        - name: enforcer
          image: registry.example.org/cybermesh:0.1.0
          workingDir: /opt/cybermesh
          terminationMessagePolicy: FallbackToLogsOnError
          command: [node_modules/.bin/node, runtime/index.js, start, config/enforcer.yaml]
          envFrom:
            - configMapRef: { name: cybermesh }
            - configMapRef: { name: network-policies }
          env:
            - { name: CYBERMESH_NODE__DATADIR, value: /var/lib/cybermesh }
            # A copy for other pods needs another name: agents of one name remove each other's NetworkPolicies.
            - { name: CYBERMESH_ENFORCER__CONFIG__INSTANCE, value: network-policies }
          # The API listens on the loopback only: the probes ask from inside.
          startupProbe:
            exec:
              {
                command:
                  [
                    node_modules/.bin/node,
                    config/deploy/probe.js,
                    "http://127.0.0.1:9443/api/v1/health",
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
                    "http://127.0.0.1:9443/api/v1/health",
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
                    "http://127.0.0.1:9443/api/v1/ready",
                  ],
              }
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests: { cpu: 50m, memory: 384Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/cybermesh }
            - { name: genesis, mountPath: /etc/cybermesh, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: network-policies } }
        - { name: tmp, emptyDir: { sizeLimit: 64Mi } }
        - { name: genesis, configMap: { name: cybermesh-genesis } }
        - { name: key, secret: { secretName: network-policies, defaultMode: 0440 } }
