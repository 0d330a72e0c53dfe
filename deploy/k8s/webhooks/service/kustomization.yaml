# Adds a Service that reaches the sidecar in the app's pods. List this component after `sidecar`.
# Copy the directory `webhooks`, and change the name "shop" and the path to your own.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [service.yaml]
replacements:
- source: {kind: Service, name: shop, fieldPath: spec.selector}
  targets:
  - select: {kind: Service, name: shop-webhooks}
    fieldPaths: [spec.selector]
# Select only pods with the sidecar. The build fails if the Deployment has none.
- source: {kind: Deployment, name: shop, fieldPath: spec.template.metadata.labels.oncegate}
  targets:
  - select: {kind: Service, name: shop-webhooks}
    fieldPaths: [spec.selector.oncegate]
    options: {create: true}
