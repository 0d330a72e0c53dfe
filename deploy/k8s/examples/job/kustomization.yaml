# A Job that fetches missed events from the provider and posts them to its own app through
# oncegate, so that none runs twice. The sidecar stops when the app exits.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- job.yaml

components: [../../sidecar]
# The app posts at once, so its container must wait until the sidecar listens.
patches:
- patch: |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: catch-up}
    spec:
      template:
        spec:
          initContainers:
          - name: oncegate
            startupProbe: {httpGet: {path: /livez, port: 9180}, periodSeconds: 1, failureThreshold: 60}
configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]
