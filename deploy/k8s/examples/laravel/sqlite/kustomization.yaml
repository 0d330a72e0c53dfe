# A single replica that keeps its claims in SQLite on a volume.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- one-replica

components: [../../../sidecar, ../../../webhooks/service, ../../../webhooks/ingress, ../../../sqlite]
configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]
