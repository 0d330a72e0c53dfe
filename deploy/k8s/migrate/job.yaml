# Creates or upgrades oncegate's tables. You need this Job only if the sidecar's database user
# may not change the schema. The Secret "oncegate-migrate" contains the owner's URL.
apiVersion: batch/v1
kind: Job
metadata:
  name: oncegate-migrate
  # A Job cannot be changed, so Argo CD and Flux must replace it. A PreSync hook would block
  # every deployment while the store is down, including an emergency stop.
  annotations:
    argocd.argoproj.io/hook: Sync
    kustomize.toolkit.fluxcd.io/force: enabled
spec:
  backoffLimit: 3
  ttlSecondsAfterFinished: 3600
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      containers:
      - name: migrate
        image: oncegate
        args: [store, migrate]
        env:
        - name: ONCEGATE_STORE
          valueFrom: {secretKeyRef: {name: oncegate-migrate, key: store}}
        - name: ONCEGATE_STORE_SCHEMA
          valueFrom: {secretKeyRef: {name: oncegate-migrate, key: schema, optional: true}}
        terminationMessagePolicy: FallbackToLogsOnError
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
