# Sends the webhook's path to the sidecar. Add it after `service`, once all pods have the sidecar.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: HTTPRoute, name: shop}
  # rules/0 must be the rule that serves the webhook now. Its copy keeps its filters and timeouts.
  # If it has other conditions, repeat them in the new match. If it has a name, change the copy's.
  patch: |
    - {op: test, path: /spec/rules/0/matches, value: [{path: {type: PathPrefix, value: /}}]}
    - {op: test, path: /spec/rules/0/backendRefs/0/name, value: shop}
    - {op: copy, from: /spec/rules/0, path: /spec/rules/0}
    - {op: replace, path: /spec/rules/0/matches, value: [{path: {type: PathPrefix, value: /stripe/webhook}}]}
    - {op: replace, path: /spec/rules/0/backendRefs, value: [{name: shop-webhooks, port: 80}]}
# kustomize ignores a patch that has no target. These fail the build if a resource is missing.
replacements:
- source: {kind: HTTPRoute, name: shop, fieldPath: spec.rules.0.backendRefs.0.name}
  targets: [{select: {kind: Service, name: shop-webhooks}, fieldPaths: [metadata.name]}]
- source: {kind: Service, name: shop-webhooks}
  targets: [{select: {kind: HTTPRoute, name: shop}, fieldPaths: [spec.rules.0.backendRefs.0.name]}]
