# Blocks all ports except oncegate's on pods that have the sidecar. Apply it last. To open
# another port, add your own NetworkPolicy.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- network-policy.yaml
