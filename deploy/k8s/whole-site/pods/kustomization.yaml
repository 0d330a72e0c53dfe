# Keeps a new pod unready until its sidecar has reached the app, so that a wrong upstream stops
# the rollout instead of the site. Apply it together with `sidecar`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec: {template: {metadata: {annotations: {oncegate/pod: whole-site}}}}
  target: {kind: Deployment, name: shop}
# kustomize ignores a patch that has no target. This fails the build if the Deployment has no sidecar.
replacements:
- source: {kind: Deployment, name: shop, fieldPath: spec.template.metadata.labels.oncegate}
  targets: [{select: {kind: Deployment, name: shop}, fieldPaths: [spec.template.metadata.labels.oncegate]}]
