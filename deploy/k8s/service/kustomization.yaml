# The second step, once the pods have oncegate: the first port of each Service with the
# label oncegate: sidecar leads to it, and from there to the app's own port in the pod.
# A number, unlike a port's name, leads into every pod that the Service selects, a
# worker's too: so it selects only those that have oncegate.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: Service, labelSelector: oncegate=sidecar}
  patch: |
    - {op: add, path: /spec/ports/0/targetPort, value: 9179}
    - {op: add, path: /spec/selector/oncegate, value: sidecar}
