apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../before

components: [../../../sidecar, ../../../webhooks/service, ../../../webhooks/ingress, ../../../agent]
patches: [{path: mount.yaml}]
configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]
