# The target's kind and name stand in for these.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: any
spec:
  template:
    metadata:
      labels:
        oncegate: sidecar
    spec:
      initContainers:
      - name: oncegate
        image: oncegate
        restartPolicy: Always
        ports:
        - {name: oncegate, containerPort: 9179}
        - {name: oncegate-health, containerPort: 9180}
        env:
        # Not 8080, where many an app listens.
        - {name: ONCEGATE_LISTEN, value: ":9179"}
        - name: ONCEGATE_STORE
          valueFrom: {secretKeyRef: {name: oncegate, key: store}}
        # Each pod would have a file of its own.
        - {name: ONCEGATE_SEVERAL_HOSTS, value: "true"}
        # Kubernetes' own default; `deadline` copies a Deployment's.
        - {name: ONCEGATE_KILLED_AFTER, value: 30s}
        # When the signal comes the app has ended, so little is in flight.
        - {name: ONCEGATE_DRAIN_TIMEOUT, value: 18s}
        # The app's containers start when this has passed once.
        startupProbe:
          httpGet: {path: /livez, port: 9180}
          periodSeconds: 1
          failureThreshold: 60
        livenessProbe:
          httpGet: {path: /livez, port: 9180}
          periodSeconds: 10
          timeoutSeconds: 5
        readinessProbe:
          httpGet: {path: /readyz, port: 9180}
          periodSeconds: 5
          timeoutSeconds: 2
          failureThreshold: 1
        resources:
          requests: {cpu: 50m, memory: 64Mi}
          limits: {memory: 256Mi}
        securityContext:
          runAsNonRoot: true
          runAsUser: 65532
          runAsGroup: 65532
          readOnlyRootFilesystem: true
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          seccompProfile: {type: RuntimeDefault}
        volumeMounts:
        - {name: oncegate-config, mountPath: /etc/oncegate, readOnly: true}
        - {name: oncegate-secrets, mountPath: /run/secrets/oncegate, readOnly: true}
        - {name: oncegate-state, mountPath: /var/lib/oncegate}
        # Kubernetes mounts no token where something is mounted already; the app keeps its own.
        - {name: oncegate-no-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      volumes:
      - name: oncegate-no-token
        emptyDir: {}
      - name: oncegate-config
        configMap: {name: oncegate}
      - name: oncegate-secrets
        secret: {secretName: oncegate}
      # The journal, and with Redis up to 512 MiB of evidence and its log: they
      # outlive a container, not its pod, which is evicted for more.
      - name: oncegate-state
        emptyDir: {sizeLimit: 1Gi}
