apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: metrics
spec:
  podSelector:
    matchLabels: {app: storefront}
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 9113, protocol: TCP}]
