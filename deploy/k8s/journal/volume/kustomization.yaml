# The pod needs an fsGroup, or a volume that oncegate's user may write to.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- claim.yaml
patches:
- target: {kind: Deployment|StatefulSet|Job, labelSelector: oncegate=sidecar}
  path: journal.yaml
