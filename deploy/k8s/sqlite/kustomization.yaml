# Keeps claims in SQLite on a volume, for a single replica. List this component after
# `sidecar`. The build fails if the Deployment already has an fsGroup, because replacing it
# could lock the app out of its volumes. In that case use `sqlite/volume` instead.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components: [volume]
patches:
- target: {kind: Deployment, labelSelector: oncegate=sidecar}
  patch: |
    - {op: test, path: /spec/template/spec/securityContext/fsGroup, value: null}
# The fsGroup lets oncegate's user write to the volume.
- target: {kind: Deployment, labelSelector: oncegate=sidecar}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: any}
    spec: {template: {spec: {securityContext: {fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch}}}}
