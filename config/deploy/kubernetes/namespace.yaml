# What is the same for all: the namespace, the settings, and nothing allowed in but what a policy says.
# The genesis file goes into a ConfigMap and each key into a Secret; neither lies here:
#   kubectl -n cybermesh create configmap cybermesh-genesis --from-file=genesis.json
#   kubectl -n cybermesh create secret generic validator-v1 --from-file=validator.pem   (v2, v3, v4 likewise)
#   kubectl -n cybermesh create secret generic detector --from-file=detector.pem        (enforcer likewise)
#   kubectl -n cybermesh create secret generic database --from-literal=password=...
apiVersion: v1
kind: Namespace
metadata:
  name: cybermesh
  labels:
    # The agents write the firewall of their node; everything else runs restricted.
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/warn: restricted
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: cybermesh
  namespace: cybermesh
data:
  # The hash that `node runtime genesis genesis.json` prints. Until it is right no process starts.
  CYBERMESH_GENESIS__SHA256: "0000000000000000000000000000000000000000000000000000000000000000"
  CYBERMESH_GENESIS__FILE: /etc/cybermesh/genesis.json
  CYBERMESH_BUS__BROKERS: "[kafka.kafka.svc:9092]"
  # At most as many as there are brokers.
  CYBERMESH_BUS__CREATE__REPLICATION: "3"
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: nothing-in
  namespace: cybermesh
spec:
  podSelector: {}
  policyTypes: [Ingress]
