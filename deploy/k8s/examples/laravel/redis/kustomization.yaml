# To use Redis, put a rediss:// URL in the Secret's "store" key.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../before

components: [../../../sidecar, ../../../webhooks/service, ../../../webhooks/ingress, ../../../pod-monitor]
configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]
