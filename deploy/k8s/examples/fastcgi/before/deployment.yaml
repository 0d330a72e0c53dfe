apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
  labels: {oncegate: sidecar}
spec:
  replicas: 2
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      # This covers the preStop hook, a request of 30 seconds, and 30 seconds for the sidecar.
      terminationGracePeriodSeconds: 80
      securityContext:
        runAsNonRoot: true
        runAsUser: 33
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: php-fpm
        image: registry.example/api:7
        ports:
        - {name: fastcgi, containerPort: 9000}
        readinessProbe:
          tcpSocket: {port: fastcgi}
        lifecycle:
          preStop: {exec: {command: [sleep, "18"]}}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
