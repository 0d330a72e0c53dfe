apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
  labels: {oncegate: sidecar}
spec:
  replicas: 3
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      # This covers the preStop hook, a request of 30 seconds, and 30 seconds for the sidecar.
      terminationGracePeriodSeconds: 80
      securityContext:
        runAsNonRoot: true
        runAsUser: 33
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: nginx
        image: nginxinc/nginx-unprivileged:1.27
        ports:
        - {name: http, containerPort: 8080}
        readinessProbe:
          httpGet: {path: /up, port: http}
        # Requests keep arriving for a few seconds after the pod starts terminating.
        lifecycle:
          preStop: {exec: {command: [sleep, "15"]}}
        securityContext: &restricted
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: nginx, mountPath: /etc/nginx/conf.d}
        - {name: public, mountPath: /app/public, readOnly: true}
      - name: php-fpm
        image: registry.example/shop:42
        envFrom:
        - secretRef: {name: shop}
        # PHP-FPM must stop after nginx, which would otherwise return 502.
        lifecycle:
          preStop: {exec: {command: [sleep, "18"]}}
        securityContext: *restricted
        volumeMounts:
        - {name: public, mountPath: /shared}
      initContainers:
      # Copy the app's static files to a volume that nginx serves.
      - name: public
        image: registry.example/shop:42
        command: [cp, -r, /app/public/., /shared]
        securityContext: *restricted
        volumeMounts:
        - {name: public, mountPath: /shared}
      volumes:
      - name: nginx
        configMap: {name: shop-nginx}
      - name: public
        emptyDir: {}
