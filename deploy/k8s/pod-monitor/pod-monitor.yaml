apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: oncegate
spec:
  # This selects every sidecar in the namespace. The alerts distinguish apps by job, which is
  # taken from the pod's "app" label.
  jobLabel: app
  selector:
    matchLabels: {oncegate: sidecar}
  podMetricsEndpoints:
  - {port: oncegate-health, path: /metrics}
