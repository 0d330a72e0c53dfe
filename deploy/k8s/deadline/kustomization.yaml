# Passes the Deployment's terminationGracePeriodSeconds to oncegate, which checks at startup
# that its shutdown fits in that time. List this component after `sidecar`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
replacements:
- source: {kind: Deployment, fieldPath: spec.template.spec.terminationGracePeriodSeconds}
  targets:
  - select: {kind: Deployment, labelSelector: oncegate=sidecar}
    fieldPaths:
    - spec.template.spec.initContainers.[name=oncegate].env.[name=ONCEGATE_TERMINATION_GRACE_PERIOD].value
    options: {delimiter: s}
