# Prevents other pods from bypassing oncegate. The sidecar reaches the app over loopback, and
# probes come from the node, so the policy affects neither.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: oncegate
spec:
  podSelector:
    matchLabels: {oncegate: sidecar}
  policyTypes: [Ingress]
  ingress:
  - ports:
    - {port: 9179, protocol: TCP}
    - {port: 9180, protocol: TCP}
