apiVersion: apps/v1
kind: Deployment
metadata:
  name: storefront
  labels: {oncegate: sidecar}
  namespace: web
spec:
  replicas: 4
  selector:
    matchLabels: {app: storefront}
  template:
    metadata:
      labels: {app: storefront}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9113"
    spec:
      serviceAccountName: storefront
      hostAliases: [{ip: 10.0.0.7, hostnames: [database.internal]}]
      securityContext: {runAsNonRoot: true, runAsUser: 33, fsGroup: 33, seccompProfile: {type: RuntimeDefault}}
      initContainers:
      - name: warm
        image: registry.example/storefront:3
        command: [php, artisan, config:cache]
        securityContext: &restricted {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        volumeMounts: [{name: storage, mountPath: /app/storage}]
      containers:
      - name: web
        image: registry.example/storefront:3
        ports: [{name: web, containerPort: 8081}]
        readinessProbe: {httpGet: {path: /up, port: web}}
        securityContext: *restricted
        volumeMounts: [{name: storage, mountPath: /app/storage}, {name: nginx, mountPath: /etc/nginx/conf.d}]
      - name: exporter
        image: registry.example/nginx-exporter:1
        ports: [{name: metrics, containerPort: 9113}]
        securityContext: *restricted
      volumes:
      - {name: storage, persistentVolumeClaim: {claimName: storage}}
      - {name: nginx, configMap: {name: nginx}}
---
apiVersion: v1
kind: Service
metadata:
  name: storefront
  namespace: web
spec:
  selector: {app: storefront}
  ports:
  - {name: metrics, port: 9113, targetPort: metrics}
  - {name: http, port: 80, targetPort: web}
