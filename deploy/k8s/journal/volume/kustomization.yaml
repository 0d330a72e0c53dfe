# Every labelled Deployment, StatefulSet and Job needs the same fsGroup, or a volume that
# oncegate's user may write to: a pod that can't write there runs without a journal.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- claim.yaml
patches:
- target: {kind: Deployment|StatefulSet|Job, labelSelector: oncegate=sidecar}
  path: journal.yaml
