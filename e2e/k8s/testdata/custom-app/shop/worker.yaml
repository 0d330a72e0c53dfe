apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
  namespace: web
spec:
  selector:
    matchLabels: {app: worker}
  template:
    metadata:
      labels: {app: worker}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 33, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: worker
        image: registry.example/storefront:3
        command: [php, artisan, queue:work]
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
