# A Job that fetches missed events from the provider and posts them to its own app through
# oncegate, so that none runs twice. The sidecar stops when the app exits.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- job.yaml

components: [../../sidecar]
configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]
