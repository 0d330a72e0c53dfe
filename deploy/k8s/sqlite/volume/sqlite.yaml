apiVersion: apps/v1
kind: Deployment
metadata:
  name: any
spec:
  # The old pod must release the volume before the new pod can mount it.
  strategy: {type: Recreate, rollingUpdate: null}
  template:
    spec:
      securityContext: {}
      initContainers:
      - name: oncegate
        env:
        - {name: ONCEGATE_STORE, value: sqlite, valueFrom: null}
        - {name: ONCEGATE_MULTI_HOST, value: "false"}
      volumes:
      - name: oncegate-state
        emptyDir: null
        persistentVolumeClaim: {claimName: oncegate-state}
