# The build fails unless the Deployment sets "replicas: 1". The volume is ReadWriteOncePod,
# so a second pod cannot mount it. The pod needs an fsGroup so that oncegate can write to the
# volume.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- claim.yaml
patches:
- target: {kind: Deployment, labelSelector: oncegate=sidecar}
  patch: |
    - {op: test, path: /spec/replicas, value: 1}
- target: {kind: Deployment, labelSelector: oncegate=sidecar}
  path: sqlite.yaml
