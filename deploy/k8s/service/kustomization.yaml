# Points the first port of each Service labelled "oncegate: sidecar" at oncegate. Apply it
# after all pods have the sidecar. It also narrows the selector, because a numeric targetPort
# would otherwise send traffic to pods without the sidecar, such as workers.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: {kind: Service, labelSelector: oncegate=sidecar}
  patch: |
    - {op: add, path: /spec/ports/0/targetPort, value: 9179}
    - {op: add, path: /spec/selector/oncegate, value: sidecar}
