# Puts the journal on a shared volume. If a pod stops during a store outage, another pod can
# then save its results. List this component after `sidecar`.
#
# The build fails if a workload already has an fsGroup, because replacing it could lock the
# app out of its volumes. In that case use `journal/volume` instead, and give every labelled
# workload the same fsGroup.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components: [volume]
patches:
- target: {kind: Deployment|StatefulSet|Job, labelSelector: oncegate=sidecar}
  patch: |
    - {op: test, path: /spec/template/spec/securityContext/fsGroup, value: null}
# The fsGroup lets oncegate's user write to the volume.
- target: {kind: Deployment|StatefulSet|Job, labelSelector: oncegate=sidecar}
  patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: any}
    spec: {template: {spec: {securityContext: {fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch}}}}
