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
