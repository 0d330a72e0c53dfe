# The values with which the chart of "helm create" runs the shop.
replicaCount: 2
image: {repository: registry.example/shop, tag: "42"}
service: {port: 8080}
podLabels: {app: shop}
podSecurityContext: {runAsNonRoot: true, runAsUser: 33, seccompProfile: {type: RuntimeDefault}}
securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
livenessProbe: null
readinessProbe: {httpGet: {path: /up}, periodSeconds: 2, timeoutSeconds: 10}
ingress:
  enabled: true
  hosts: [{host: shop.example, paths: [{path: /, pathType: ImplementationSpecific}]}]
