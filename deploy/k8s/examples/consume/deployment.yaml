apiVersion: apps/v1
kind: Deployment
metadata:
  name: enrol
spec:
  replicas: 2
  selector:
    matchLabels: {app: enrol}
  template:
    metadata:
      labels: {app: enrol}
    spec:
      # This covers oncegate's own grace period, and 30 seconds for the app to stop.
      terminationGracePeriodSeconds: 180
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 33
        seccompProfile: {type: RuntimeDefault}
      initContainers:
      # The app is a native sidecar (Kubernetes 1.29 and later), so it starts before oncegate, and
      # stops only after the running messages have finished.
      - name: app
        image: registry.example/shop:42
        restartPolicy: Always
        envFrom:
        - secretRef: {name: shop}
        startupProbe: {httpGet: {path: /up, port: 8080}, periodSeconds: 1, failureThreshold: 120}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
      containers:
      - name: oncegate
        image: oncegate
        args: [consume, --config, /etc/oncegate/oncegate.yaml]
        terminationMessagePolicy: FallbackToLogsOnError
        ports:
        - {name: oncegate-health, containerPort: 9180}
        env:
        # consume does not open this port, but it must differ from the app's. The image's default is 8080.
        - {name: ONCEGATE_LISTEN, value: ":9179"}
        - name: ONCEGATE_STORE
          valueFrom: {secretKeyRef: {name: oncegate, key: store}}
        # Reject a SQLite store, which pods cannot share.
        - {name: ONCEGATE_MULTI_HOST, value: "true"}
        # A handler that needs longer is cut off, and its message runs again. Raise this and both
        # grace periods together.
        - {name: ONCEGATE_DRAIN_TIMEOUT, value: 120s}
        - {name: ONCEGATE_TERMINATION_GRACE_PERIOD, value: 150s}
        livenessProbe:
          httpGet: {path: /livez, port: 9180}
          initialDelaySeconds: 60
          periodSeconds: 10
          timeoutSeconds: 5
        # This probe stops a rollout if oncegate exits on an invalid configuration. /readyz would also
        # stop one during a store outage.
        readinessProbe:
          httpGet: {path: /livez, port: 9180}
          timeoutSeconds: 5
        resources:
          requests: {cpu: 50m, memory: 128Mi}
          limits: {memory: 512Mi}
        securityContext:
          runAsUser: 65532
          runAsGroup: 65532
          readOnlyRootFilesystem: true
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: oncegate-config, mountPath: /etc/oncegate, readOnly: true}
        - {name: oncegate-secrets, mountPath: /run/secrets/oncegate, readOnly: true}
        - {name: oncegate-state, mountPath: /var/lib/oncegate}
      volumes:
      - name: oncegate-config
        configMap: {name: oncegate}
      - name: oncegate-secrets
        secret: {secretName: oncegate}
      - name: oncegate-state
        emptyDir: {sizeLimit: 1Gi}
