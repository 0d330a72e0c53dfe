# For a cluster before 1.29.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../before

components: [../../../plain, ../../../webhooks/service, ../../../webhooks/ingress]
configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]
