# As `sidecar`, for clusters before 1.29. `admin`, `deadline`, `journal` and `sqlite`
# patch a native sidecar, and don't fit it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components: [pods, ../service, ../policy]
