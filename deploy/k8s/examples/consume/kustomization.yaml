# A Deployment that delivers Kafka's records to the app in the same pod. The Secret "oncegate" needs
# two keys: "store" is the URL of a database that all replicas share, and "queue" is the whsec_
# secret with which the handler verifies requests.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- deployment.yaml

configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]
