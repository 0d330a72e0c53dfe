# Adds Prometheus scrape annotations. If the app already uses them for its own metrics, use
# `pod-monitor` instead.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: Deployment|StatefulSet, labelSelector: oncegate=sidecar}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: any
    spec:
      template:
        metadata:
          annotations:
            prometheus.io/scrape: "true"
            prometheus.io/port: "9180"
            prometheus.io/path: /metrics
