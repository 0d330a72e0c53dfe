# Sends the webhook's path to the sidecar. Add it after `service`, once all pods have the sidecar.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: Ingress, name: shop}
  # rules/0 must be the provider's host, and paths/0 the prefix that serves the webhook now.
  # The new path is a Prefix, because Traefik ranks a short Exact path below the root.
  # If it contains a dot, ingress-nginx requires the type ImplementationSpecific instead.
  patch: |
    - {op: test, path: /spec/rules/0/http/paths/0/path, value: /}
    - {op: test, path: /spec/rules/0/http/paths/0/backend/service/name, value: shop}
    - op: add
      path: /spec/rules/0/http/paths/0
      value: {path: /stripe/webhook, pathType: Prefix, backend: {service: {name: shop-webhooks, port: {name: http}}}}
# kustomize ignores a patch that has no target. These fail the build if a resource is missing.
replacements:
- source: {kind: Ingress, name: shop, fieldPath: spec.rules.0.http.paths.0.backend.service.name}
  targets: [{select: {kind: Service, name: shop-webhooks}, fieldPaths: [metadata.name]}]
- source: {kind: Service, name: shop-webhooks}
  targets: [{select: {kind: Ingress, name: shop}, fieldPaths: [spec.rules.0.http.paths.0.backend.service.name]}]
