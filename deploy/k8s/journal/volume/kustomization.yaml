# Give every labelled workload the same fsGroup, or make the volume writable by oncegate's
# user. A pod that cannot write to the volume runs without a journal.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- claim.yaml
patches:
- target: {kind: Deployment|StatefulSet|Job, labelSelector: oncegate=sidecar}
  path: journal.yaml
