# After `sidecar`: the journal on a volume that all pods share, so that what the store
# did not take when a pod ended is written by the others, or by the next. A workload
# that has an fsGroup of its own is refused, since another one would take the app's
# volumes from it; take `journal/volume` alone, and give that fsGroup to every labelled
# workload.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components: [volume]
patches:
- target: {kind: Deployment|StatefulSet|Job, labelSelector: oncegate=sidecar}
  patch: |
    - {op: test, path: /spec/template/spec/securityContext/fsGroup, value: null}
# So that oncegate's user may write to the volume.
- target: {kind: Deployment|StatefulSet|Job, labelSelector: oncegate=sidecar}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: any}
    spec: {template: {spec: {securityContext: {fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch}}}}
