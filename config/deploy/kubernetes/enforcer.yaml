# An enforcement agent on every node, for the firewall of the node: it shares the node's network and has one
# capability. A NetworkPolicy does not reach pods on the node's network, so what it may speak to is for the firewall of
# the node to say; it listens on nothing but the loopback. The image has nft and ip (packages nftables, iproute2); with
# iptables and ipset in their place the agent needs the capability NET_RAW, too.
apiVersion: v1
kind: ConfigMap
metadata:
  name: enforcer
  namespace: cybermesh
data:
  # noop shows what would happen; nftables does it.
  CYBERMESH_ENFORCER__CONFIG__BACKEND: noop
  # Before you change that, list the control plane and the nodes: a policy can otherwise cut a node off from them (docs/kubernetes.md).
  # CYBERMESH_ENFORCER__CONFIG__NEVERBLOCK: "[10.0.0.0/24]"
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: enforcer
  namespace: cybermesh
  labels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: enforcer }
spec:
  updateStrategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 1 } }
  selector:
    matchLabels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: enforcer }
  template:
    metadata:
      labels: { app.kubernetes.io/name: cybermesh, app.kubernetes.io/component: enforcer }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      terminationGracePeriodSeconds: 30
      tolerations: [{ operator: Exists }]
      priorityClassName: system-node-critical
      securityContext:
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: enforcer
          image: registry.example.org/cybermesh:0.1.0
          workingDir: /opt/cybermesh
          terminationMessagePolicy: FallbackToLogsOnError
          command: [node_modules/.bin/node, runtime/index.js, start, config/enforcer.yaml]
          envFrom:
            - configMapRef: { name: cybermesh }
            - configMapRef: { name: enforcer }
          env:
            - { name: CYBERMESH_NODE__DATADIR, value: /var/lib/cybermesh }
            - { name: CYBERMESH_ENFORCER__CONFIG__KEY, value: /etc/cybermesh-keys/enforcer.pem }
            - { name: CYBERMESH_AUDIT__CONFIG__KEY, value: /etc/cybermesh-keys/enforcer.pem }
            # Each agent hears every policy: its name names its consumer group.
            - name: CYBERMESH_ENFORCER__CONFIG__INSTANCE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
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
            requests: { cpu: 50m, memory: 320Mi }
            # Reading 10,000 policies at once takes more than 512Mi (docs/kubernetes.md).
            limits: { memory: 1Gi }
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL], add: [NET_ADMIN] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/cybermesh }
            - { name: genesis, mountPath: /etc/cybermesh, readOnly: true }
            - { name: key, mountPath: /etc/cybermesh-keys, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            # Whom the agent must not cut off: the name servers of the node, and who is logged in there over ssh.
            - { name: node-resolvers, mountPath: /run/node/resolv.conf, readOnly: true }
            - { name: resolved, mountPath: /run/systemd/resolve, readOnly: true }
            - { name: sessions, mountPath: /run/systemd/sessions, readOnly: true }
      volumes:
        - { name: node-resolvers, hostPath: { path: /etc/resolv.conf, type: File } }
        - { name: resolved, hostPath: { path: /run/systemd/resolve, type: DirectoryOrCreate } }
        - { name: sessions, hostPath: { path: /run/systemd/sessions, type: DirectoryOrCreate } }
        # What is in force outlives the pod: restored from here before the bus is asked.
        - { name: data, hostPath: { path: /var/lib/cybermesh-enforcer, type: DirectoryOrCreate } }
        - { name: tmp, emptyDir: { sizeLimit: 64Mi } }
        - { name: genesis, configMap: { name: cybermesh-genesis } }
        - { name: key, secret: { secretName: enforcer, defaultMode: 0400 } }
